import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Refusal } from '../api';
import { Copy } from './controls';
import { Failed, Notice } from './notice';

interface Props {
  title: string;
  /** act is the text of the button that does it. */
  act: string;
  /** command does the same in a terminal. */
  command: string;
  /** run does it. If that fails or returns warnings, the dialog stays and shows them. */
  run: () => Promise<string[] | void>;
  close: () => void;
  /** children say what will happen, and may have fields. */
  children: ComponentChildren;
}

/** Confirm says what a change will do before it is made. */
export function Confirm({ title, act, command, run, close, children }: Props) {
  const dialog = useRef<HTMLDialogElement>(null);
  const said = useRef<HTMLDivElement>(null);
  const leave = useRef<HTMLButtonElement>(null);
  const [running, setRunning] = useState(false);
  const [error, setError] = useState<Refusal>();
  const [warnings, setWarnings] = useState<string[]>([]);
  useEffect(() => {
    dialog.current!.showModal();
    const field = said.current!.querySelector<HTMLElement>('input:enabled, select:enabled, textarea:enabled');
    (field ?? leave.current!).focus(); // else Enter would copy the command
  }, []);
  const submit = async (event: Event) => {
    event.preventDefault();
    setRunning(true);
    setError(undefined);
    setWarnings([]);
    try {
      const heard = await run();
      if (heard?.length) setWarnings(heard);
      else dialog.current?.close();
    } catch (refusal) {
      setError(refusal as Refusal);
    }
    setRunning(false);
  };
  return (
    <dialog ref={dialog} aria-labelledby="confirm" onClose={close}>
      <form onSubmit={submit} onInput={() => setWarnings([])}>
        <h2 id="confirm">{title}</h2>
        <div ref={said} class="said">{children}</div>
        <p class="quiet small">The same in a terminal:</p>
        <Copy text={command} />
        {error && <Failed error={error} />}
        {warnings.length > 0 && <Notice kind="warn"><b>It is changed.</b>{warnings.map(text => <p key={text} class="words">{text}</p>)}</Notice>}
        <div class="row end">
          <button ref={leave} type="button" class="button" onClick={() => dialog.current!.close()}>{warnings.length ? 'Close' : 'Leave it'}</button>
          <button class="button main" disabled={running}>{act}</button>
        </div>
      </form>
    </dialog>
  );
}

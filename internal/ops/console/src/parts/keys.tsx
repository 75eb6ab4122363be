import { useEffect, useRef } from 'preact/hooks';
import { go, to } from '../address';
import type { Page } from '../pages';

/** Keys lists what the keyboard does. */
export function Keys({ pages, close }: { pages: Page[]; close: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current!.showModal(), []);
  const keys = [
    ['/', 'Go to the query or the search'], ['Enter', 'Run the query; Shift-Enter makes a new line'], ['Tab', 'Take the first name that is listed'],
    ['← ↑ → ↓', 'Walk over the grid of sets, or the series below a graph'], ...pages.map(page => ['g ' + page.key, page.name]), ['?', 'Show these keys'],
  ];
  return (
    <dialog ref={dialog} aria-labelledby="keys" onClose={close}>
      <form method="dialog">
        <h2 id="keys">Keyboard shortcuts</h2>
        <dl class="keys">{keys.map(([key, does]) => <div key={key}><dt><kbd>{key}</kbd></dt><dd>{does}</dd></div>)}</dl>
        <div class="row end"><button class="button">Close</button></div>
      </form>
    </dialog>
  );
}

/** patience is how long after g a letter opens a page. */
const patience = 1500;

/** listen has keys work all over the console, except where somebody types. */
export function listen(pages: () => Page[], help: () => void): () => void {
  let g = -Infinity;
  const press = (event: KeyboardEvent) => {
    const target = event.composedPath()[0] as HTMLElement; // event.target does not look into a shadow root
    const typing = target.isContentEditable || /^(INPUT|TEXTAREA|SELECT)$/.test(target.tagName);
    if (typing || event.ctrlKey || event.metaKey || event.altKey || document.querySelector('dialog[open]')) return;
    if (event.key === '/') {
      const field = document.querySelector<HTMLElement>('[data-find]');
      if (field) event.preventDefault();
      field?.focus();
    } else if (event.key === '?') help();
    else if (event.key === 'g') g = event.timeStamp;
    else if (event.timeStamp - g < patience) {
      const page = pages().find(p => p.key === event.key);
      if (page) go(to(page.path));
      g = -Infinity;
    }
  };
  addEventListener('keydown', press);
  return () => removeEventListener('keydown', press);
}

import type { ComponentChildren } from 'preact';
import type { Refusal } from '../api';
import { moment } from '../format';
import type { Live } from '../live';
import { Icon, type Kind } from './icon';

/** Notice stands above what it is about. */
export function Notice({ kind, children }: { kind?: Kind; children: ComponentChildren }) {
  return (
    <div class={'notice ' + (kind ?? '')} role={kind === 'bad' ? 'alert' : 'status'}>
      {kind && <Icon kind={kind} />}
      <div>{children}</div>
    </div>
  );
}

/** Warnings are those of an answer. */
export function Warnings({ of }: { of: string[] }) {
  return <>{[...new Set(of)].map(text => <Notice key={text} kind="warn"><span class="words">{text}</span></Notice>)}</>;
}

/** Pending stands for a part of a page that has no answer yet. */
export function Pending({ of: { error, again } }: { of: Live<unknown> }) {
  return error ? <Failed error={error} again={error.status === 400 ? undefined : again} /> : <p class="boot">Loading …</p>;
}

/** Blank stands where there is nothing to show: why, and the next step. With alone, it is the whole page. */
export function Blank({ title, alone, children, acts }: { title: string; alone?: boolean; children: ComponentChildren; acts?: ComponentChildren }) {
  const Heading = alone ? 'h1' : 'h2';
  return (
    <div class="blank">
      <Heading>{title}</Heading>
      <p>{children}</p>
      {acts && <div class="row">{acts}</div>}
    </div>
  );
}

/** Failed shows an error in the server's own words. */
export function Failed({ error, again, children }: { error: Refusal; again?: () => void; children?: ComponentChildren }) {
  return (
    <Notice kind="bad">
      <span class="words">{error.message}</span>
      {(again || children) && (
        <div class="row">
          {again && <button type="button" class="button low" onClick={again}>Try again</button>}
          {children}
        </div>
      )}
    </Notice>
  );
}

/** Forbidden says what the sender may not see, and who can change that. */
function Forbidden({ error, what, children }: { error: Refusal; what: string; children?: ComponentChildren }) {
  return (
    <Blank title={`You may not see ${what}`} acts={children}>
      The server says: <span class="words">{error.message}</span>. An operator can give you a token with more rights.
    </Blank>
  );
}

/** Opening stands for a page until there is an answer: it is on its way, or was refused. The children do the same in a terminal. */
export function Opening({ name, of, what, children }: { name: string; of: Live<unknown>; what: string; children?: ComponentChildren }) {
  const { error, again } = of;
  return (
    <>
      <h1>{name}</h1>
      {!error ? <p class="boot">Loading …</p> : error.missing ? <Forbidden error={error} what={what}>{children}</Forbidden> : <Failed error={error} again={again} />}
    </>
  );
}

/** Age says of when an answer is if new ones do not come. */
export function Age({ of }: { of: Live<unknown> }) {
  if (!of.data || of.fresh) return null;
  return (
    <Notice kind="warn">
      This is how it was at {moment(of.at).slice(11)}. <span class="words">{of.error?.message ?? 'No newer answer has come.'}</span>
      <div class="row"><button type="button" class="button low" onClick={of.again}>Try again</button></div>
    </Notice>
  );
}

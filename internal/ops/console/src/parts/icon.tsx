const shapes = {
  good: 'M8 1a7 7 0 1 0 0 14A7 7 0 0 0 8 1Zm3.6 5.2-4.3 4.7a.8.8 0 0 1-1.1 0L4.3 9l1-1.1 1.4 1.4 3.8-4.2Z',
  warn: 'M8.9 1.8a1 1 0 0 0-1.8 0L.8 13.5a1 1 0 0 0 .9 1.5h12.6a1 1 0 0 0 .9-1.5ZM7.2 6h1.6v4.5H7.2Zm0 5.6h1.6v1.6H7.2Z',
  bad: 'M5 1h6l4 4v6l-4 4H5l-4-4V5Zm.6 3.5L4.5 5.6 6.9 8l-2.4 2.4 1.1 1.1L8 9.1l2.4 2.4 1.1-1.1L9.1 8l2.4-2.4-1.1-1.1L8 6.9Z',
  work: 'M8 1a7 7 0 1 0 0 14A7 7 0 0 0 8 1Zm0 1.7V8l3.7 3.7A5.3 5.3 0 1 1 8 2.7Z',
  note: 'M8 1a7 7 0 1 0 0 14A7 7 0 0 0 8 1Zm-.8 3h1.6v1.6H7.2Zm0 3h1.6v5H7.2Z',
};

export type Kind = keyof typeof shapes;

const words: Record<Kind, string> = { good: 'All right', warn: 'Needs attention', bad: 'Broken', work: 'Being repaired', note: 'Note' };

/** Icon says by its shape what its colour says. It needs no label beside a word. */
export function Icon({ kind, label = words[kind] }: { kind: Kind; label?: string }) {
  return <svg class={'icon ' + kind} viewBox="0 0 16 16" {...label ? { role: 'img', 'aria-label': label } : { 'aria-hidden': true }}><path d={shapes[kind]} /></svg>;
}

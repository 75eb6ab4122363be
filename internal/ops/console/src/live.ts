// Answers that are asked for again and again while somebody looks at them.
import { useEffect, useRef, useState } from 'preact/hooks';
import { type Answer, call, type Refusal } from './api';
import { SECOND } from './format';
import { now } from './now';
import { tenant } from './tenant';

export const POLL = 10 * SECOND;

/** soon is when all nodes know of a change at the latest. */
const soon = 2 * SECOND;

interface State<T> {
  /** data is the last answer. It stays while a new one is on its way, and when that fails. */
  data?: T;
  warnings: string[];
  /** at is when the last answer came. */
  at: number;
  /** old means that the next answer is overdue. */
  old?: boolean;
  /** error is why the last call failed. */
  error?: Refusal;
}

export interface Live<T> extends State<T> {
  /** fresh is data as long as new answers come. After that, nobody knows whether it is still so. */
  fresh?: T;
  /** again asks at once, since something was changed or has failed. */
  again: () => void;
}

const nothing = { at: 0, warnings: [] };

/** useLive asks an endpoint every ten seconds, but never while the page is hidden. An empty path asks nothing. */
export function useLive<T>(path: string, query: Record<string, string> = {}, every = POLL): Live<T> {
  return useAnswer<T>(path && `${path} ${new URLSearchParams(query)}`, signal => call<T>(path, query, signal), every);
}

/** useAnswer is useLive for a question of several calls. It is asked at once when it changes, or the tenant. */
export function useAnswer<T>(question: string, asking: (signal: AbortSignal) => Promise<Answer<T>>, every = POLL): Live<T> {
  return useCommon(question && `${tenant.value} ${question}`, asking, every);
}

/** useCommon is useAnswer for what does not depend on the tenant. */
export function useCommon<T>(question: string, asking: (signal: AbortSignal) => Promise<Answer<T>>, every: number): Live<T> {
  const [state, setState] = useState<State<T>>(nothing);
  const again = useRef(() => {});
  useEffect(() => {
    setState(nothing);
    if (!question) return;
    const polls = poll(asking, every, setState);
    again.current = polls.again;
    document.addEventListener('visibilitychange', polls.wake);
    return () => {
      again.current = () => {};
      document.removeEventListener('visibilitychange', polls.wake);
      polls.end();
    };
  }, [question]);
  return { ...state, fresh: state.error || state.old ? undefined : state.data, again: () => again.current() };
}

/** useLatest keeps the answer to the previous question until the next one comes or fails, so that a page does not jump. */
export function useLatest<T>({ data, error }: Live<T>): T | undefined {
  const latest = useRef(data);
  if (data || error) latest.current = data;
  return latest.current;
}

/** poll asks until it is ended, and says how to change the state. */
export function poll<T>(asking: (signal: AbortSignal) => Promise<Answer<T>>, every: number, set: (change: (last: State<T>) => State<T>) => void) {
  let running: AbortController | undefined;
  let timer = 0;
  const ask = async (pause = every) => {
    clearTimeout(timer);
    running?.abort(); // its answer may be from before a change
    const own = running = new AbortController();
    let change: (last: State<T>) => State<T>;
    try {
      const { data, warnings } = await asking(own.signal);
      change = () => ({ data, warnings, at: now() });
    } catch (failure) {
      const error = failure as Refusal;
      if (!error.missing) pause = Math.min(pause, POLL);
      change = last => ({ ...last, error });
    }
    if (running !== own) return;
    running = undefined;
    set(change);
    timer = setTimeout(wake, pause);
  };
  const wake = () => {
    if (!running && !document.hidden) ask();
  };
  // By the clock, since the machine may have slept.
  const watch = setInterval(() => set(last => {
    const old = last.at > 0 && now() - last.at > Math.max(every, POLL) + 5 * SECOND;
    return old === !!last.old ? last : { ...last, old };
  }), SECOND);
  wake();
  return {
    wake,
    again: () => { ask(Math.min(every, soon)); },
    end() {
      running?.abort();
      running = undefined;
      clearTimeout(timer);
      clearInterval(watch);
    },
  };
}

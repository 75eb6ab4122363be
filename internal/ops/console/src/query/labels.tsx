import { Fragment } from 'preact';
import type { Metric } from './result';

/** Labels shows a metric, without what all series have in common, in the given order. */
export function Labels({ metric, but = {}, order }: { metric: Metric; but?: Metric; order?: string[] }) {
  const names = (order ?? Object.keys(metric)).filter(name => name !== '__name__' && name in metric && !(name in but));
  const title = '__name__' in but ? '' : metric.__name__ ?? '';
  return (
    <span class="labels">
      {title}
      {names.map((name, i) => <Fragment key={name}>{i > 0 ? ', ' : title && ' '}<span class="quiet">{name}=</span><b>{metric[name]}</b></Fragment>)}
      {!title && !names.length && <span class="quiet">{Object.keys(but).length ? 'as above' : 'no labels'}</span>}
    </span>
  );
}

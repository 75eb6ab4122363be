import type { Line } from './result';

/** Shape is where a series is drawn. In a stack, it is the area from its base to its values. */
export interface Shape extends Pick<Line, 'values' | 'smallest' | 'largest'> { base?: number[] }

/** stack puts each shown line on those before it. Negative values stack downwards, so that areas do not overlap. */
export function stack(lines: Shape[], shown: boolean[]): Shape[] {
  const above: number[] = [];
  const below: number[] = [];
  return lines.map((line, i) => {
    if (!shown[i]) return line;
    const shape: Required<Shape> = { values: [], base: [], smallest: 0, largest: 0 };
    const negative = line.smallest < 0 && line.largest <= 0; // its zeros stay below too
    line.values.forEach((value, step) => {
      const sums = negative || (value ?? 0) < 0 ? below : above;
      const base = sums[step] ?? 0;
      const top = sums[step] = base + (value ?? 0);
      shape.base.push(base);
      shape.values.push(value === null ? null : top);
      shape.smallest = Math.min(shape.smallest, top);
      shape.largest = Math.max(shape.largest, top);
    });
    return shape;
  });
}

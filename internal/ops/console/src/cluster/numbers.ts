import type { Node } from './answers';

type Named = Pick<Node, 'name' | 'number'>;

/** inName returns the number that ends a name, or its host part: 2 for node-2 and for db02.example.org. */
function inName({ name }: Named): number {
  return Number(/(?:^|\D)0*(\d{1,3})$/.exec(name.split('.')[0]!)?.[1]);
}

/** namesHaveNumbers reports whether the numbers in the nodes' names tell all of them apart. */
export function namesHaveNumbers(nodes: Named[]): boolean {
  const numbers = new Set(nodes.map(inName));
  return !numbers.has(NaN) && numbers.size === new Set(nodes.map(node => node.name)).size;
}

/**
 * numbersOf returns the numbers that stand for the nodes in the grid. The cluster numbers nodes as
 * they join, so node-3 may have the number 2. People would take that for node-2.
 */
export function numbersOf(nodes: Named[]): [name: string, number: number][] {
  const named = namesHaveNumbers(nodes);
  return nodes.map(node => [node.name, named ? inName(node) : node.number]);
}

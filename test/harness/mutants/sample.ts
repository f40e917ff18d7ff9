import { hash } from 'node:crypto';

/**
 * So many of the mutants, drawn anew for each release. All runs for one release draw the same, so that a second run
 * cannot hide a survivor.
 */
export function sampleOf<One extends { readonly name: string }>(
  all: readonly One[],
  size: number,
  release: string,
): One[] {
  const lotOf = ({ name }: One): string => hash('sha256', `${release} ${name}`);
  const drawn = all.toSorted((one, other) => (lotOf(one) < lotOf(other) ? -1 : 1)).slice(0, size);
  return all.filter((one) => drawn.includes(one));
}

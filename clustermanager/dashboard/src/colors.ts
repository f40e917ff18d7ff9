/** The CSS variable for the line of a kind of operation. */
export function operationColor(kind: string): string {
  const known: Record<string, string> = {
    get: '--series-0',
    set: '--series-1',
    delete: '--series-2',
    quorumGet: '--series-3',
    getMany: '--series-4',
    setMany: '--series-5',
    contains: '--series-6',
    scan: '--series-7',
    counterAdd: '--series-8',
    counterGet: '--series-9',
    cas: '--series-10',
    resolve: '--series-11',
  };
  return known[kind] ?? '--series-7';
}

/** The current value of a CSS variable, since a canvas cannot use variables. */
export function cssColor(name: string): string {
  return getComputedStyle(document.documentElement).getPropertyValue(name).trim();
}

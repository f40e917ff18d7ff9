/** Sizes as people write them. The dashboard runs this in a browser, so it imports nothing. */

/** The size of each unit in bytes, by lower-case unit name. Single letters are binary units, as in GNU tools. */
const bytesPerUnit: ReadonlyMap<string, number> = new Map([
  ['b', 1],
  ...['k', 'm', 'g', 't'].flatMap((letter, index): [string, number][] => [
    [`${letter}b`, 1000 ** (index + 1)],
    [letter, 1024 ** (index + 1)],
    [`${letter}i`, 1024 ** (index + 1)],
    [`${letter}ib`, 1024 ** (index + 1)],
  ]),
]);

/** Reads a size such as "16MiB", "4 KiB", "1.5gb" or "512" (bytes). Undefined if the text is not a size. */
export function parseBytes(text: string): number | undefined {
  const match = /^\s*(\d+(?:\.\d+)?)\s*([a-z]*)\s*$/.exec(text.toLowerCase());
  if (match === null) return undefined;
  const factor = bytesPerUnit.get(match[2] || 'b');
  if (factor === undefined) return undefined;
  const exact = Number(match[1]) * factor;
  // "1.1GiB" is rounded to whole bytes, but "1.5" bytes is invalid.
  const value = factor === 1 ? exact : Math.round(exact);
  return Number.isSafeInteger(value) ? value : undefined;
}

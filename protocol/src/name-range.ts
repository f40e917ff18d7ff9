/**
 * Ranges of names in the order of their bytes. A name or bound is a string with one character for each byte, so that `<` compares the
 * bytes.
 */

/** The upper bound of a range without one. */
export const ABOVE_ALL_NAMES = '\u0100';

/** The names from `from` up to but excluding `to`. */
export interface NameInterval {
  readonly from: string;
  readonly to: string;
}

/** The lowest bound above all names that begin with `prefix`. */
export function boundAbovePrefix(prefix: string): string {
  let length = prefix.length;
  while (length > 0 && prefix.charCodeAt(length - 1) === 0xff) length--;
  return length === 0
    ? ABOVE_ALL_NAMES
    : prefix.slice(0, length - 1) + String.fromCharCode(prefix.charCodeAt(length - 1) + 1);
}

/** The names of an interval that begin with `prefix`. There are none if the result's `from` is not below its `to`. */
export function withinPrefix({ from, to }: NameInterval, prefix: string): NameInterval {
  const above = boundAbovePrefix(prefix);
  return { from: from > prefix ? from : prefix, to: to < above ? to : above };
}

/** The **position** of a range after a key, or after a whole folder: the bound that excludes it and all before it. */
export function positionAfter(name: string, isFolder: boolean, isReverse: boolean): string {
  if (isReverse) return name;
  return isFolder ? boundAbovePrefix(name) : `${name}\0`;
}

/** What is left of an interval at a position. */
export function restOfInterval({ from, to }: NameInterval, position: string, isReverse: boolean): NameInterval {
  return isReverse ? { from, to: position < to ? position : to } : { from: position > from ? position : from, to };
}

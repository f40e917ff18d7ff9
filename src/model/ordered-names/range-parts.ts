import { ABOVE_ALL_NAMES, type NameInterval, type RangeRequest, restOfInterval, withinPrefix } from '@memdb/protocol';

/** A separator that comes later does not end a scope. */
const SCOPE_BYTES_MAX = 256;
const [COLON, SLASH] = [0x3a, 0x2f];

/** A stretch of a range that its caller may read. */
export interface RangePart extends NameInterval {
  /** What all names of the stretch begin with, on every page. */
  readonly stem: string;
}

/**
 * What is left of a range at `position`, within the first of the `readable` prefixes that has anything left. Those ascend, and none
 * begins with another. Undefined at the end of the range.
 */
export function nextPartOf(
  request: RangeRequest,
  position: string,
  readable: readonly string[],
): RangePart | undefined {
  const asked = withinPrefix(request, request.prefix);
  for (let index = 0; index < readable.length; index++) {
    const whole = withinPrefix(asked, readable[request.isReverse ? readable.length - 1 - index : index]);
    const { from, to } = restOfInterval(whole, position, request.isReverse);
    if (from < to) return { from, to, stem: stemOf(whole) };
  }
  return undefined;
}

/** Whether a range could have names, but none that begins with one of the `readable` prefixes. Hot path. */
export function isBeyondRights(request: RangeRequest, readable: readonly string[]): boolean {
  const asked = withinPrefix(request, request.prefix);
  const hasNames = ({ from, to }: NameInterval): boolean => from < to;
  return hasNames(asked) && !readable.some((prefix) => hasNames(withinPrefix(asked, prefix)));
}

function stemOf({ from, to }: NameInterval): string {
  const most = Math.min(from.length, SCOPE_BYTES_MAX);
  let length = 0;
  if (to === ABOVE_ALL_NAMES) return '';
  while (length < most && from.charCodeAt(length) === to.charCodeAt(length)) length++;
  const isUpToNextByte =
    length < most && to.length === length + 1 && to.charCodeAt(length) === from.charCodeAt(length) + 1;
  return from.slice(0, length + Number(isUpToNextByte));
}

/** The **scope** of a stem that begins with `root`: its start up to the first `:` or `/` behind that, or else the root. */
export function scopeOf(stem: string, root: string): string {
  for (let at = root.length; at < stem.length; at++) {
    const byte = stem.charCodeAt(at);
    if (byte === COLON || byte === SLASH) return stem.slice(0, at + 1);
  }
  return root;
}

/** The length of the folder in which the name `bytes[start, start + length)` lies behind a prefix; 0 if it lies in none. Hot path. */
export function folderLengthOf(
  bytes: Uint8Array,
  start: number,
  length: number,
  prefixLength: number,
  delimiter: string,
): number {
  if (delimiter === '') return 0;
  for (let at = prefixLength; at + delimiter.length <= length; at++) {
    let same = 0;
    while (same < delimiter.length && bytes[start + at + same] === delimiter.charCodeAt(same)) same++;
    if (same === delimiter.length) return at + same;
  }
  return 0;
}

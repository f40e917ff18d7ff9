import { textBytes } from '@memdb/protocol';
import { badArgument } from '../../request/failures.js';
import { SEPARATOR } from '../../request/part-text.js';
import { textOf } from '../../request/text.js';

/** The bounds of a deletion, with one character for each byte. */
export interface DeletedBounds {
  readonly prefix: string;
  /** Those of `start` and `end` that are given. */
  readonly ends: readonly string[];
}

/**
 * Guards a deletion of keys with parts (docs/reference/ranges.md#deleting-a-range). Throws MemDbError if the prefix shows a slip by
 * itself. Returns the check for each key that would be deleted, or undefined if no key can show one.
 */
export function checkDeletedParts({ prefix, ends }: DeletedBounds): ((key: string) => void) | undefined {
  if (prefix.includes(SEPARATOR) && !prefix.endsWith(SEPARATOR)) throw openPartError(prefix);
  const mayBePart = /[^:/]$/.test(prefix);
  const withParts = ends.filter((end) => end.includes('#')).map((end) => end.split(SEPARATOR));
  if (!mayBePart && withParts.length === 0) return undefined;
  return (key) => {
    if (mayBePart && key[key.indexOf(':', prefix.length) - 1] === '#') throw openPartError(prefix);
    const parts = key.split(SEPARATOR);
    for (const bound of withParts) {
      const at = bound.findIndex((part, index) => part !== parts[index]);
      const [given, stored] = [typeOf(bound[at]), typeOf(parts[at])];
      if (given !== undefined && stored !== undefined && given !== stored)
        throw badArgument(
          `nothing was deleted, since part ${at + 1} of a bound is ${given}, and in the key ${quoted(key)} it is ${stored}.`,
        );
    }
  };
}

/** The first part may follow other text, such as the prefix of an application. */
function typeOf(part: string | undefined): string | undefined {
  if (!part) return undefined;
  if (/(^|:)#\d{4}-[^:]*$/.test(part)) return 'a date';
  return /(^|:)#[A-Za-z]\d+$/.test(part) ? 'an integer' : 'a string';
}

function openPartError(prefix: string): Error {
  return badArgument(
    `the prefix ${quoted(prefix)} ends inside a part, and so would take the keys with a longer part too. End it with "${SEPARATOR}", as prefixOf does, and delete the key without further parts by itself.`,
  );
}

function quoted(name: string): string {
  return JSON.stringify(textOf(textBytes(name)));
}

import { Buffer } from 'node:buffer';
import { ABOVE_ALL_NAMES, BOUND_BYTES_MAX, DATABASES, keyHash, textBytes, viewOf } from '@memdb/protocol';
import { badArgument } from '../../request/failures.js';
import type { Store } from '../../request/tracing.js';
import { type RangeOptions, type RangeTerms, rangeTermsOf } from './range-options.js';

/** A cursor is a checksum and a position, without the `keyPrefix` (PROTOCOL.md, "Ranges"). At the start it has no position. */

const CHECK_BYTES = 4;
const POSITION_MARK = '\x01';

/** The number that ties a cursor to its database. All spaces share one, since a space's name depends on the `keyPrefix`. */
export function cursorNumberOf(store: Store): number {
  return typeof store === 'number' ? store : DATABASES;
}

function firstPositionOf({ isReverse }: RangeTerms): string {
  return isReverse ? ABOVE_ALL_NAMES : '';
}

export function encodeCursor(position: string, terms: RangeTerms, database: number): string {
  const place = position === firstPositionOf(terms) ? '' : POSITION_MARK + position.slice(terms.keyPrefix.length);
  const bytes = Buffer.from('\0'.repeat(CHECK_BYTES) + place, 'latin1');
  bytes.writeUInt32LE(checkOf(place, terms, database));
  return bytes.toString('base64url');
}

/**
 * Takes the cursor of every client that names the same keys: with this `keyPrefix`, with only that of its application, or with none, as
 * over HTTP. Throws MemDbError for the cursor of another range.
 */
export function positionOfCursor(terms: RangeTerms, database: number): string {
  if (terms.cursor === '') return firstPositionOf(terms);
  const { keyPrefix } = terms;
  for (const leftOut of new Set([keyPrefix, keyPrefix.slice(0, keyPrefix.indexOf(':') + 1), ''])) {
    const position = decodeCursor({ ...terms, keyPrefix: leftOut }, database);
    if (position !== undefined) return position;
  }
  throw badArgument(
    'cursor is the whole cursor of an earlier range, with the same database, prefix, reverse and delimiter.',
  );
}

function decodeCursor(terms: RangeTerms, database: number): string | undefined {
  const place = Buffer.from(terms.cursor, 'base64url').toString('latin1', CHECK_BYTES);
  const position = place === '' ? firstPositionOf(terms) : terms.keyPrefix + place.slice(POSITION_MARK.length);
  const isRight = position.length <= BOUND_BYTES_MAX && encodeCursor(position, terms, database) === terms.cursor;
  return isRight ? position : undefined;
}

/**
 * The cursor for a range of database 0 whose options spell whole names. If a client with this `keyPrefix` has made it, that is another
 * text. Throws MemDbError for a bad option.
 */
export function cursorOfWholeNames(options: RangeOptions, keyPrefix: string): string {
  const terms = rangeTermsOf(options, '');
  const position = terms.prefix.startsWith(keyPrefix) ? decodeCursor({ ...terms, keyPrefix }, 0) : undefined;
  return position === undefined ? terms.cursor : encodeCursor(position, terms, 0);
}

function checkOf(place: string, { prefix, keyPrefix, delimiter, isReverse }: RangeTerms, database: number): number {
  return [prefix.slice(keyPrefix.length), delimiter, place].reduce(
    (seed, part) => {
      const bytes = textBytes(part);
      return keyHash(bytes, viewOf(bytes), 0, bytes.length, seed);
    },
    2 * database + Number(isReverse),
  );
}

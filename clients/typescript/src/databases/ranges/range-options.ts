import { ABOVE_ALL_NAMES, byteText, DELIMITER_BYTES_MAX, KEY_BYTES_HARD_MAX, type RangeRequest } from '@memdb/protocol';
import { checkedName, checkedOptions, prefixOf } from '../../calls/arguments.js';
import { checkOptions, flagOf } from '../../calls/call-options.js';
import type { Key, OperationOptions } from '../../options.js';
import { badArgument } from '../../request/failures.js';
import { bytesOf, isBytes } from '../../request/text.js';

export interface RangeOptions extends OperationOptions {
  /** The range has only the keys that begin with it. */
  readonly prefix?: Key | undefined;
  /** The lowest key, as a whole: it does not follow `prefix`. */
  readonly start?: Key | undefined;
  /** The range has only the keys below this one, also with `reverse`. */
  readonly end?: Key | undefined;
  /** Begins with the highest key. */
  readonly reverse?: boolean | undefined;
  /** The most rows. Default: all. */
  readonly limit?: number | undefined;
  /** The `cursor` of an earlier range with the same prefix, direction and delimiter, after whose last row this one goes on. */
  readonly cursor?: string | null | undefined;
  /** Of the keys that have this text behind `prefix`, only their start up to and including it is yielded, once, as a folder. */
  readonly delimiter?: Key | undefined;
  /** With false, no row has a value. */
  readonly values?: boolean | undefined;
  /** In a space, false lets each page show its own moment. By default all show one, or the range fails with `snapshot-lost`. */
  readonly snapshot?: boolean | undefined;
}

/** The limits of the transaction cover its ranges. */
export type TransactionRangeOptions = Omit<RangeOptions, 'timeoutMs' | 'signal' | 'snapshot'>;

/** The checked options of a range. Its names are as they are stored, with one character for each byte. */
export interface RangeTerms extends Omit<RangeRequest, 'database' | 'position'> {
  readonly keyPrefix: string;
  readonly cursor: string;
  /** Undefined reads one moment where the cluster can. */
  readonly snapshot: boolean | undefined;
  readonly ofPages: OperationOptions;
}

/** Throws MemDbError. */
export function rangeTermsOf(options: RangeOptions, keyPrefixText: string, hasMoments = false): RangeTerms {
  const { prefix, start, end, reverse, limit, cursor, delimiter, values, snapshot, ...ofPages } =
    checkedOptions(options);
  if (('from' in ofPages && ofPages.from !== undefined) || 'to' in ofPages)
    throw badArgument('the bounds of a range are start and end.');
  checkOptions('a range', hasMoments && snapshot !== undefined ? { ...options, snapshot: undefined } : options);
  const keyPrefix = keyPrefixText && byteText(bytesOf(keyPrefixText));
  const from = nameOf('start', start ?? '', KEY_BYTES_HARD_MAX + 1);
  const to = end === undefined ? ABOVE_ALL_NAMES : nameOf('end', end, KEY_BYTES_HARD_MAX + 1);
  if (to === '') throw badArgument('no key is below an empty end; leave end out for a range without one.');
  if (from > to) throw badArgument('start is above end. It is the lower bound, also with reverse: true.');
  if (limit !== undefined && limit !== Number.POSITIVE_INFINITY && !(Number.isInteger(limit) && limit >= 1))
    throw badArgument(
      `limit is a whole number from 1 on, not ${typeof limit === 'string' ? `the text '${limit}'` : String(limit)}.`,
    );
  return {
    keyPrefix,
    prefix: keyPrefix + byteText(prefixOf(prefix === undefined ? {} : { prefix })),
    from: keyPrefix + from,
    to: end === undefined ? to : keyPrefix + to,
    isReverse: flagOf('reverse', reverse, false),
    wantsValues: flagOf('values', values, true),
    limit: limit ?? Number.POSITIVE_INFINITY,
    delimiter: nameOf('delimiter', delimiter ?? '', DELIMITER_BYTES_MAX),
    cursor: String(cursor ?? ''),
    snapshot: snapshot === undefined ? undefined : flagOf('snapshot', snapshot, true),
    ofPages,
  };
}

function nameOf(option: string, given: Key, bytesMax: number): string {
  if (given === '') return '';
  if (typeof given !== 'string' && !isBytes(given))
    throw badArgument(`${option} is a string or a Uint8Array, not ${given === null ? 'null' : typeof given}.`);
  const name = byteText(bytesOf(checkedName(given)));
  if (name.length > bytesMax) throw badArgument(`${option} has ${name.length} bytes, and may have ${bytesMax}.`);
  return name;
}

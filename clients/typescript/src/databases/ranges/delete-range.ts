import { byteText, MemDbError, withoutOutcome } from '@memdb/protocol';
import { ownValue } from '../../calls/arguments.js';
import { checkOptions } from '../../calls/call-options.js';
import type { WriteOptions } from '../../options.js';
import { badArgument } from '../../request/failures.js';
import { bytesOf } from '../../request/text.js';
import type { KeyCalls } from '../key-calls.js';
import type { Outcome } from '../many-keys.js';
import { checkDeletedParts, type DeletedBounds } from './deleted-parts.js';
import { type RangeOptions, rangeTermsOf } from './range-options.js';
import type { RangeRow, RangeScan } from './range-scan.js';

/** The keys that `deleteRange` deletes. At least one bound must be given, and none may be undefined or empty. */
export interface DeleteRangeOptions extends WriteOptions, Pick<RangeOptions, 'prefix' | 'start' | 'end'> {}

/** Deletes keys, and tells for each whether it counts. */
type DeleteKeys = (keys: Uint8Array[], options: WriteOptions) => Promise<readonly Outcome<boolean>[]>;

interface Listings extends Pick<KeyCalls, 'keysBytes'> {
  rangeBytes(options: RangeOptions): RangeScan<RangeRow<Uint8Array>>;
}

const KEYS_PER_STEP = 1000;

/** The options of a deletion, checked and copied. */
interface Deletion {
  readonly ofListing: RangeOptions;
  readonly ofWrites: WriteOptions;
  readonly checkKey: ((key: string) => void) | undefined;
}

/** Throws MemDbError. */
export function checkedDeletion(options: DeleteRangeOptions | undefined): Deletion {
  if (typeof options === 'string') throw badArgument('deleteRange takes its bounds as options, such as { prefix }.');
  checkOptions('deleteRange', options);
  const { prefix, start, end, ...ofWrites } = options ?? {};
  const { consistency: _, ...given } = options ?? {};
  const checkKey = checkDeletedParts(boundsOf(given));
  const ofListing = {
    ...given,
    prefix: prefix && ownValue(prefix),
    start: start && ownValue(start),
    end: end && ownValue(end),
  };
  return { ofListing, ofWrites, checkKey };
}

/** Lists the keys of a range and deletes them, one step after the other. Returns their number. */
export async function deleteRange(
  database: Listings,
  deleteKeys: DeleteKeys,
  { ofListing, ofWrites, checkKey }: Deletion,
): Promise<number> {
  if (checkKey !== undefined)
    for await (const keys of stepsOf(database, ofListing)) for (const key of keys) checkKey(byteText(key));
  let count = 0;
  try {
    for await (const keys of stepsOf(database, ofListing)) {
      const outcomes = await deleteKeys(keys, ofWrites);
      count += outcomes.filter(({ value }) => value).length;
      // Only a lock still answers `wrong-type`, and it stays.
      const errors = outcomes.flatMap(({ error }) => (error === undefined || error.code === 'wrong-type' ? [] : error));
      if (errors.length !== 0) throw errors.find(({ outcome }) => outcome === 'unknown') ?? errors[0];
    }
    return count;
  } catch (error) {
    throw count !== 0 && error instanceof MemDbError ? partialError(error, count) : error;
  }
}

/** Throws MemDbError for bounds that would take more than their caller can have meant. */
function boundsOf(options: RangeOptions): DeletedBounds {
  const { prefix, from, to } = rangeTermsOf(options, '');
  const given = Object.entries({ prefix, start: from, end: to }).filter(([name]) => name in options);
  if (given.length === 0)
    throw badArgument('deleteRange needs a prefix, a start or an end, so that no slip deletes all keys.');
  for (const [name, bound] of given) {
    if (bound === '' || options[name as keyof RangeOptions] === undefined)
      throw badArgument(`the ${name} of deleteRange is undefined or empty. Leave it out if the range has none.`);
    if (!bound.startsWith(prefix))
      throw badArgument(
        `the ${name} of deleteRange lies outside its prefix. It is a whole key, and begins with the prefix.`,
      );
  }
  return { prefix, ends: given.flatMap(([name, bound]) => (name === 'prefix' ? [] : bound)) };
}

async function* stepsOf(database: Listings, options: RangeOptions): AsyncGenerator<Uint8Array[]> {
  try {
    const range = database.rangeBytes({ ...options, values: false });
    for (let page = await range.nextPage(); page !== undefined; page = await range.nextPage())
      yield page.rows.map(({ key }) => key);
  } catch (error) {
    // A full node has no room for an index, and that is when deleting matters most.
    if (!(error instanceof MemDbError && error.code === 'memory-full')) throw error;
    yield* unorderedStepsOf(database, options);
  }
}

async function* unorderedStepsOf(database: Listings, options: RangeOptions): AsyncGenerator<Uint8Array[]> {
  const { prefix = '', start = '', end, ...limits } = options;
  const [from, to] = [bytesOf(start), end && bytesOf(end)];
  let keys: Uint8Array[] = [];
  for await (const key of database.keysBytes({ ...limits, prefix })) {
    if (Buffer.compare(key, from) >= 0 && !(to && Buffer.compare(key, to) >= 0)) keys.push(key);
    if (keys.length < KEYS_PER_STEP) continue;
    yield keys;
    keys = [];
  }
  yield keys;
}

/** The call has had an effect, whatever has become of its last step. */
function partialError(cause: MemDbError, count: number): MemDbError {
  const message = `${withoutOutcome(cause.message)}. At least ${count} of the keys are deleted; call deleteRange again for the rest.`;
  return new MemDbError(cause.code, message, {
    outcome: 'unknown',
    retryable: cause.retryable,
    node: cause.node,
    cause,
  });
}

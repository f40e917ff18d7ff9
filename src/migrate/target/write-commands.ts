import { EXPIRES_AT_MS_MAX, JobCommand, lifetimeUntil, type RespValue, SpaceCommand } from '@memdb/protocol';
import type { ConsumerGroup } from '../../rdb/values.js';
import { TYPE_CODECS } from '../codecs/type-codecs.js';
import type { CollectionHead, CollectionPart, Element, PartType } from '../collection-part.js';
import type { KeyEntry, SpacePart } from '../entry.js';
import type { Words } from '../replies.js';
import { type Extra, type IndexExtra, storedStateOf } from '../space-extras.js';
import { isEmptyPart } from '../space-part.js';
import { type KeyCommand, withKey } from './key-commands.js';

/** The Redis commands that rebuild a key. */

const PLACEHOLDER = 'memdb-staging:empty';
/** One step of a build indexes so many keys of a part. */
const KEYS_PER_BUILD = 1000;

/** Without elements, a stream must not exist yet. */
export function addCommands(type: PartType, elements: readonly Element[]): readonly KeyCommand[] {
  const { add, createEmpty = [] } = TYPE_CODECS[type];
  return elements.length === 0 ? createEmpty : add(elements);
}

/** What follows the last elements of a stream. */
export function lastIdCommands({ lastId, entriesAdded, maxDeletedId }: CollectionPart): readonly KeyCommand[] {
  const added = entriesAdded === undefined ? [] : ['entriesadded', entriesAdded];
  const deleted = maxDeletedId === undefined ? [] : ['maxdeletedid', maxDeletedId];
  return lastId === undefined ? [] : [['xsetid', lastId, ...added, ...deleted]];
}

export function* groupCommands({
  name,
  lastId,
  entriesRead,
  consumers,
  pending,
}: ConsumerGroup): Generator<KeyCommand> {
  yield ['xgroup create', name, lastId, ...(entriesRead === undefined ? [] : ['entriesread', entriesRead])];
  for (const consumer of consumers) yield ['xgroup createconsumer', name, consumer];
  for (const { id, consumer = '', deliveredAtMs, deliveries } of pending)
    yield ['memdb.xclaim', name, consumer, 0, id, 'time', deliveredAtMs, 'retrycount', deliveries, 'force', 'justid'];
}

export function expiryCommands(
  { expiresAtMs, isRelative }: Pick<CollectionHead, 'expiresAtMs' | 'isRelative'>,
  nowMs: number,
): readonly KeyCommand[] {
  if (expiresAtMs === undefined) return [];
  const lifetime = lifetimeUntil(Math.min(expiresAtMs, EXPIRES_AT_MS_MAX), !isRelative, nowMs);
  return ['ttlMs' in lifetime ? ['pexpire', Math.ceil(lifetime.ttlMs)] : ['pexpireat', lifetime.expiresAt.getTime()]];
}

/** Whether `replaceCommands` can write the entry. */
export function isOneTransaction(entry: KeyEntry): boolean {
  return entry.kind === 'key' || (entry.number === 1 && !entry.hasMore && (entry.groups?.length ?? 0) === 0);
}

/** The commands that replace a key with a string, or with a collection of one part. */
export function replaceCommands(entry: KeyEntry, nowMs: number): readonly KeyCommand[] {
  const expiry = expiryCommands(entry, nowMs);
  if (entry.kind === 'key')
    return [['set', entry.value, ...expiry.flatMap(([name, ms]) => [name === 'pexpire' ? 'px' : 'pxat', ms])]];
  return [['del'], ...addCommands(entry.type, entry.elements), ...lastIdCommands(entry), ...expiry];
}

/** The commands that write a key of a space, or a part of one. The last part sets the expiry. */
export function innerCommands(entry: KeyEntry, nowMs: number): Words[] {
  if (entry.kind === 'key') return withKey(entry.key, replaceCommands(entry, nowMs));
  const { key, type, elements, number, hasMore, groups = [] } = entry;
  return withKey(key, [
    ...(number === 1 ? [['del'] as const] : []),
    ...addCommands(type, elements),
    ...(hasMore ? [] : [...lastIdCommands(entry), ...groups.flatMap((group) => [...groupCommands(group)])]),
    ...(hasMore ? [] : expiryCommands(entry, nowMs)),
  ]);
}

/** A commit takes no stream, and no expiry of a field. */
function fitsCommit(entry: KeyEntry): boolean {
  return entry.kind === 'key' || (entry.type !== 'stream' && entry.elements.every(({ length }) => length <= 2));
}

/** The command that sets the expiry of a space; none if it has none. */
function spaceExpiryCommands(space: SpacePart, nowMs: number): Words[] {
  return expiryCommands(space, nowMs).map(([name, ms]) => [
    SpaceCommand.expire,
    name === 'pexpire' ? 'px' : 'pxat',
    ms,
  ]);
}

/** A command that is taken back as a whole if one of its writes fails. */
export function commitOf(writes: readonly Words[]): Words {
  return ['memdb.commit', ...writes.flatMap((words) => [words.length, ...words])];
}

/** The commands that store the jobs and receipts among these extras. */
export function loadCommands(extras: readonly Extra[]): Words[] {
  return extras.flatMap((extra): Words[] => {
    if (extra.kind === 'index') return [];
    if (extra.kind === 'receipt') return [[JobCommand.keep, extra.id, extra.firstDueMs, extra.result, 'load']];
    const { queue, id, key, attempts, firstDueMs, timeMs, data, error } = extra;
    return [[JobCommand.load, queue, storedStateOf(extra), id, key, attempts, firstDueMs, timeMs, data, error]];
  });
}

/** A build stores nothing in a space without keys, so a definition follows it. */
const indexCommands = ({ definition }: IndexExtra): Words[] => [
  [SpaceCommand.build, definition],
  [SpaceCommand.define, definition],
];

/** Builds an index over the keys that a space has. `write` returns the replies to its commands. */
export async function buildIndex(
  index: IndexExtra,
  write: (commands: readonly Words[]) => Promise<readonly RespValue[]>,
): Promise<void> {
  const [step, definition] = indexCommands(index);
  while ((await write([step]))[0] !== 1);
  await write([definition]);
}

/** The commit that writes a space. With `drops`, it first removes all that the space has. Undefined if the space must be staged. */
export function spaceCommit(space: SpacePart, drops: boolean, nowMs: number): Words | undefined {
  const { entries, extras } = space;
  const indexes = extras.filter((extra) => extra.kind === 'index');
  if (space.hasMore || space.number > 1 || !entries.every(fitsCommit)) return undefined;
  if (indexes.length > 0 && entries.length > KEYS_PER_BUILD) return undefined;
  // Only a space that exists takes an expiry, so an empty one has a key for that moment.
  const isEmpty = isEmptyPart(space);
  return commitOf([
    ...(drops ? [[SpaceCommand.drop]] : []),
    ...entries.flatMap((entry) => innerCommands(entry, nowMs)),
    ...loadCommands(extras),
    ...(isEmpty ? [['set', PLACEHOLDER, '']] : []),
    ...spaceExpiryCommands(space, nowMs),
    ...(isEmpty ? [['del', PLACEHOLDER]] : []),
    // They come last, and so take the duplicates among the keys for old ones.
    ...indexes.flatMap(indexCommands),
  ]);
}

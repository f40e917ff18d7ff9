import type { RespValue } from '@memdb/protocol';
import { Scan } from '../calls/scan.js';
import { Collection } from '../collections/collection.js';
import { type Command, type Commands, checkCollectionOptions } from '../collections/collection-commands.js';
import { Hash } from '../collections/hash.js';
import { List } from '../collections/list.js';
import { arrayOf, type ReadReply, readBytes, readText } from '../collections/replies.js';
import { SetOf } from '../collections/set-of.js';
import { SortedSet } from '../collections/sorted-set.js';
import { ownWord } from '../collections/words.js';
import type { Value } from '../options.js';
import { refuseAsText, refusePromiseAsText } from '../request/no-text.js';

/** What a transaction does for the handle of one collection. */
export interface CollectionAccess {
  /** Throws MemDbError if the transaction has written the collection. */
  read(command: Command): Promise<RespValue>;
  /** Adds a write to the commit, with the words that the array has by then. */
  write(command: Command): void;
  /** The commit waits for this call, and the transaction fails if it does. */
  require(call: Promise<unknown>): void;
}

const COMMON_WRITES = ['clear', 'expire', 'persist'] as const;
const HASH_WRITES = ['set', 'setMany', 'setIfAbsent', 'increment', 'delete'] as const;
const SET_WRITES = ['add', 'delete'] as const;
const SORTED_SET_WRITES = ['add', 'addMany', 'increment', 'delete', 'deleteByScore'] as const;
const LIST_WRITES = ['pushFirst', 'pushLast', 'set', 'trim', 'delete'] as const;

type WriteOf<Handle, Writes extends readonly (keyof Handle)[]> =
  Writes[number] | ((typeof COMMON_WRITES)[number] & keyof Handle);

/** The calls of a collection in a transaction. Its writes return nothing, since they take effect at the commit. */
type InTransaction<Handle, Writes extends readonly (keyof Handle)[], OfBytes> = Omit<
  Handle,
  WriteOf<Handle, Writes> | 'asBytes'
> & {
  [Name in WriteOf<Handle, Writes>]: Handle[Name] extends (...args: infer Args) => unknown
    ? (...args: Args) => void
    : never;
} & { asBytes(): OfBytes };

export interface TransactionHash<Element = string>
  extends InTransaction<Hash<Element>, typeof HASH_WRITES, TransactionHash<Uint8Array>> {}
export interface TransactionSetOf<Element = string>
  extends InTransaction<SetOf<Element>, typeof SET_WRITES, TransactionSetOf<Uint8Array>> {}
export interface TransactionSortedSet<Element = string>
  extends InTransaction<SortedSet<Element>, typeof SORTED_SET_WRITES, TransactionSortedSet<Uint8Array>> {}
export interface TransactionList<Element = string>
  extends InTransaction<List<Element>, typeof LIST_WRITES, TransactionList<Uint8Array>> {}

export const hashIn = (access: CollectionAccess): TransactionHash => handleOf(Hash, HASH_WRITES, access);
export const setIn = (access: CollectionAccess): TransactionSetOf => handleOf(SetOf, SET_WRITES, access);
export const sortedSetIn = (access: CollectionAccess): TransactionSortedSet =>
  handleOf(SortedSet, SORTED_SET_WRITES, access);
export const listIn = (access: CollectionAccess): TransactionList => handleOf(List, LIST_WRITES, access);

/** The calls of the usual handle. Its `writes` go to a second handle, which only collects their commands. */
function handleOf<Handle>(
  Type: new (commands: Commands, readElement: ReadReply<unknown>) => object,
  writes: readonly string[],
  access: CollectionAccess,
  readElement: ReadReply<unknown> = readText,
): Handle {
  const writer = new Type(collectingCommands(access), readElement) as Record<
    string,
    (...args: unknown[]) => Promise<unknown>
  >;
  const reader = new Type(readingCommands(access), readElement) as typeof writer;
  const callOf = (name: string, args: unknown[]): unknown => {
    if (name === 'asBytes') return handleOf(Type, writes, access, readBytes);
    if (writes.includes(name) || COMMON_WRITES.some((write) => write === name))
      return access.require(writer[name]?.(...args) as Promise<unknown>);
    const result = reader[name]?.(...args) as Promise<unknown> | Scan<unknown, unknown>;
    if (result instanceof Scan) return handledScan(result);
    if (name.startsWith('pop')) access.require(result);
    return pendingRead(result);
  };
  const names = [Type, Collection].flatMap(({ prototype }) => Object.getOwnPropertyNames(prototype));
  const handle = Object.fromEntries(names.map((name) => [name, (...args: unknown[]) => callOf(name, args)]));
  return refuseAsText(handle, 'a collection', 'await one of its reads') as Handle;
}

/** A conflict or a timeout rejects all reads of a request. A function that awaits them in turn sees only the first rejection. */
export function handled<Result>(promise: Promise<Result>): Promise<Result> {
  promise.catch(noop);
  return promise;
}

/** A promise that the transaction's function gets. */
export function pendingRead<Result>(promise: Promise<Result>): Promise<Result> {
  return refusePromiseAsText(handled(promise));
}

function noop(): void {}

function handledScan(scan: Scan<unknown, unknown>): Scan<unknown, unknown> {
  const next = scan.next.bind(scan);
  return Object.assign(scan, { next: () => handled(next()) });
}

function collectingCommands(access: CollectionAccess): Commands {
  // A push of no elements asks for the size, which nobody gets here.
  const query = async (): Promise<never> => undefined as never;
  return {
    query,
    createSeries: () => query,
    execute: async (command, _read, options) => {
      checkCollectionOptions(options);
      access.write(checked(command));
      return undefined as never;
    },
  };
}

function readingCommands(access: CollectionAccess): Commands {
  const query: Commands['query'] = async (command, read, options) => {
    checkCollectionOptions(options);
    return read(await access.read(checked(command)));
  };
  return {
    query,
    createSeries: (options) => (command, read) => query(command, read, options),
    execute: (command, read, options) => {
      checkCollectionOptions(options);
      return pop(access, command).then(read);
    },
  };
}

/** Reads what a pop would reply, and removes those elements at the commit. The guard of the read keeps the two alike. */
async function pop(access: CollectionAccess, command: Command): Promise<RespValue> {
  const [name, count] = command;
  if (count === '0') return [];
  if (name === 'spop') return popMembers(access, count);
  const reply = access.read(peekOf(name, count));
  access.write(command);
  return name === 'rpop' && count !== undefined ? arrayOf(readBytes)(await reply).reverse() : reply;
}

function peekOf(name: string, count: Value | undefined): Command {
  if (name.startsWith('z')) return [name === 'zpopmin' ? 'zrange' : 'zrevrange', '0', '0', 'withscores'];
  if (count === undefined) return ['lindex', name === 'lpop' ? '0' : '-1'];
  return name === 'lpop' ? ['lrange', '0', `${Number(count) - 1}`] : ['lrange', `-${count}`, '-1'];
}

/** The write takes its place at once, and learns its members later. It removes nothing if the set proves empty. */
async function popMembers(access: CollectionAccess, count: Value | undefined): Promise<RespValue> {
  const reading = access.read(count === undefined ? ['srandmember'] : ['srandmember', count]);
  const removal: [string, ...Value[]] = ['srem', ''];
  access.write(removal);
  const reply = await reading;
  for (const [at, member] of arrayOf(readBytes)(count === undefined && reply ? [reply] : reply).entries())
    removal[1 + at] = member;
  return reply;
}

function checked(command: Command): Command {
  return [command[0], ...command.slice(1).map((_, at) => ownWord(command, at + 1))];
}

import { ELEMENTS_TYPES, MemDbError, type RespValue, SpaceCommand, TYPE_DESCRIPTORS } from '@memdb/protocol';
import type { Command } from '../calls/send-commands.js';
import type { Client } from '../client.js';
import type { OperationOptions } from '../options.js';
import {
  holderOf,
  isAtomic,
  type KeyHolder,
  type KeyPlace,
  orThrow,
  runOnKey,
  statusOf,
  storedKeyOf,
  tryOnKey,
} from './database-commands.js';
import { inParallel } from './in-parallel.js';
import { isHeldLock } from './locks.js';
import { type ShownKey, shownKeyOf } from './shown-key.js';

export type KeyFacts = ShownKey & {
  /** As Redis's TYPE spells it. */
  readonly type: string;
  /** The length of a string, the `MEMORY USAGE` of a collection, or the size of a space. */
  readonly bytes: number;
  /** The number of a collection's elements, or of a space's keys. */
  readonly elements?: number;
  /** Set for a space that has jobs or receipts. */
  readonly jobs?: number;
  readonly receipts?: number;
  readonly expiresAt: string | null;
  readonly isLock?: true;
};

/** Each read of a string transfers its value, so only a few run at a time. */
const READS_IN_FLIGHT = 16;
const ATOMIC_KEYS_PER_REQUEST = 100;
/** The commands of all types are sent, and those of the other types fail. */
const LENGTH_COMMANDS = ['strlen', ...ELEMENTS_TYPES.map((type) => TYPE_DESCRIPTORS[type].count)];
const TYPES = ['string', ...ELEMENTS_TYPES];

/** Reads the type, size and expiry of keys. Those that are absent by now are left out. */
export async function describeKeys(
  client: Client,
  where: KeyHolder | number,
  names: readonly Uint8Array[],
  options?: OperationOptions,
): Promise<KeyFacts[]> {
  const holder = holderOf(where);
  if (!isAtomic(holder))
    return (await inParallel(names, READS_IN_FLIGHT, (name) => readFacts(client, { ...holder, name }, options))).flat();
  const facts: KeyFacts[] = [];
  for (let at = 0; at < names.length; at += ATOMIC_KEYS_PER_REQUEST)
    facts.push(...(await queryFacts(client, holder, names.slice(at, at + ATOMIC_KEYS_PER_REQUEST), options)));
  return facts;
}

/** Begins with a plain read, since a query would make the key serial. A collection is serial already. */
async function readFacts(client: Client, place: KeyPlace, options?: OperationOptions): Promise<KeyFacts[]> {
  const { database, name } = place;
  try {
    const { bytes, expiresAt } = await client.getVersion(storedKeyOf(place), options);
    if (bytes === undefined) return [];
    const expiry = expiresAt?.toISOString() ?? null;
    const lock = isHeldLock(storedKeyOf(place), bytes) && { isLock: true as const };
    return [{ ...shownKeyOf(database, name), type: 'string', bytes: bytes.length, expiresAt: expiry, ...lock }];
  } catch (error) {
    if (!(error instanceof MemDbError) || error.code !== 'wrong-type') throw error;
    return queryFacts(client, place, [name], options);
  }
}

async function queryFacts(
  client: Client,
  holder: KeyHolder,
  names: readonly Uint8Array[],
  options?: OperationOptions,
): Promise<KeyFacts[]> {
  const commands = names.flatMap((name): Command[] => [
    ['type', name],
    ['pexpiretime', name],
    ['memory', 'usage', name],
    ...LENGTH_COMMANDS.map((command) => [command, name]),
  ]);
  const [{ database }, first] = [holder, names[0] as Uint8Array];
  const replies = await tryOnKey(client, { ...holder, name: first }, commands, false, options);
  if (statusOf(replies[0]) === 'space') return factsOfSpace(client, first, options);
  const each = commands.length / names.length;
  return names.flatMap((name, at) => factsOf({ database, name }, replies.slice(at * each, (at + 1) * each)));
}

async function factsOfSpace(client: Client, name: Uint8Array, options?: OperationOptions): Promise<KeyFacts[]> {
  const [reply] = await runOnKey(client, { database: 0, space: name, name }, [[SpaceCommand.size]], false, options);
  const [elements = 0, bytes = 0, expiresAtMs = 0, jobs = 0, receipts = 0] = (reply as RespValue[]).map(Number);
  const expiresAt = expiresAtMs > 0 ? new Date(expiresAtMs).toISOString() : null;
  if (elements + expiresAtMs + jobs + receipts === 0) return [];
  const ofJobs = jobs + receipts > 0 && { jobs, receipts };
  return [{ ...shownKeyOf(0, name), type: 'space', bytes, elements, ...ofJobs, expiresAt }];
}

function factsOf({ database, name }: KeyPlace, replies: readonly (RespValue | MemDbError)[]): KeyFacts[] {
  const [typeReply, expiry, memory, ...lengths] = replies;
  const type = statusOf(typeReply);
  if (type === 'none') return [];
  const length = Number(orThrow(lengths[TYPES.indexOf(type)]));
  const size = type === 'string' ? { bytes: length } : { bytes: Number(orThrow(memory)), elements: length };
  const expiresAtMs = Number(orThrow(expiry));
  const expiresAt = expiresAtMs > 0 ? new Date(expiresAtMs).toISOString() : null;
  return [{ ...shownKeyOf(database, name), type, ...size, expiresAt }];
}

import { Buffer } from 'node:buffer';
import { databaseKeyPrefix, isAtomicDatabase, MemDbError, type RespValue } from '@memdb/protocol';
import type { Command } from '../calls/send-commands.js';
import { sendCommands } from '../calls/send-commands.js';
import type { Client } from '../client.js';
import type { OperationOptions } from '../options.js';

/** A Redis database, or a space. Database 0 has the keys of MemDB's own clients, and the spaces. */
export interface KeyHolder {
  readonly database: number;
  readonly space?: Uint8Array | undefined;
}

export interface KeyPlace extends KeyHolder {
  readonly name: Uint8Array;
}

/** A number stands for that database. */
export function holderOf(holder: KeyHolder | number): KeyHolder {
  return typeof holder === 'number' ? { database: holder } : { database: holder.database, space: holder.space };
}

/** Whether all its keys are stored under one key, so that one request reaches any of them. */
export function isAtomic({ database, space }: KeyHolder): boolean {
  return space !== undefined || isAtomicDatabase(database);
}

/** The key under which the cluster stores it: with the prefix of its database, or that of its atomic database or space. */
export function storedKeyOf({ database, space, name }: KeyPlace): Uint8Array {
  if (database === 0) return space ?? name;
  return isAtomicDatabase(database) ? databaseKeyPrefix(database) : Buffer.concat([databaseKeyPrefix(database), name]);
}

/**
 * Runs Redis commands in one step on a key or, in an atomic database or a space, on any of its keys. Returns a `MemDbError` in the
 * place of an error reply. Elsewhere this makes the key serial.
 */
export async function tryOnKey(
  client: Client,
  place: KeyPlace,
  commands: readonly Command[],
  isWrite: boolean,
  options?: OperationOptions,
): Promise<(RespValue | MemDbError)[]> {
  const all = place.space === undefined ? options : { ...options, space: true };
  const replies = await sendCommands(client, storedKeyOf(place), commands, isWrite, all);
  return replies.map((reply) =>
    reply !== null && typeof reply === 'object' && 'error' in reply ? errorOf(reply.error) : reply,
  );
}

/** Like `tryOnKey`, but throws the first error reply. */
export async function runOnKey(
  client: Client,
  place: KeyPlace,
  commands: readonly Command[],
  isWrite: boolean,
  options?: OperationOptions,
): Promise<RespValue[]> {
  return (await tryOnKey(client, place, commands, isWrite, options)).map(orThrow);
}

export function orThrow(reply: RespValue | MemDbError | undefined): RespValue {
  if (reply instanceof MemDbError) throw reply;
  return reply ?? null;
}

/** The text of a status reply, such as that to TYPE. */
export function statusOf(reply: RespValue | MemDbError | undefined): string {
  return (orThrow(reply) as { readonly status: string }).status;
}

const CODES = { WRONGTYPE: 'wrong-type', NOPERM: 'not-permitted', OOM: 'memory-full', LOADING: 'unavailable' } as const;

/** The error reply to a Redis command. Its message is the text of the reply. */
export class CommandError extends MemDbError {}

function errorOf(text: string): CommandError {
  const [, code = 'bad-request'] = Object.entries(CODES).find(([word]) => text.startsWith(`${word} `)) ?? [];
  return new CommandError(code, text, { outcome: 'not-applied' });
}

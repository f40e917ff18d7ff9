import { Buffer, isUtf8 } from 'node:buffer';
import {
  ABOVE_ALL_NAMES,
  byteText,
  capabilitiesOf,
  decodeRangePage,
  encodeRangeRequest,
  MemDbError,
  RANGE_ROWS_MAX,
  type RespValue,
  SpaceCommand,
  viewOf,
} from '@memdb/protocol';
import type { Command } from '../calls/send-commands.js';
import type { Client } from '../client.js';
import type { OperationOptions } from '../options.js';
import { runOnKey } from './database-commands.js';
import { badCursorError } from './key-pages.js';

/** The size of a space, and its indexes. */

export type IndexDefinition = { readonly prefix: string; readonly fields: readonly string[]; readonly unique: boolean };

export type IndexFacts = IndexDefinition & {
  readonly entries: number;
  readonly bytes: number;
  /** The keys of its table that the build has looked at, and those that are left. It is complete if none is left. */
  readonly keysDone: number;
  readonly keysLeft: number;
};

export type SpaceFacts = {
  readonly keys: number;
  readonly bytes: number;
  readonly expiresAt: string | null;
  readonly jobs: number;
  readonly receipts: number;
  readonly indexes: IndexFacts[];
};

/** Each value is the JSON of a string, a number, a boolean or null. `values` fix the first fields, and the bounds are of the next. */
export interface IndexQuery {
  readonly index: IndexDefinition;
  readonly values: readonly string[];
  readonly start?: string | undefined;
  readonly end?: string | undefined;
}

export interface IndexPage {
  readonly rows: { readonly key: Uint8Array; readonly value: Uint8Array }[];
  /** Where the next page begins; undefined after the last. */
  readonly cursor: string | undefined;
}

export interface IndexPageOptions extends OperationOptions {
  readonly limit?: number | undefined;
  readonly reverse?: boolean | undefined;
  readonly cursor?: string | undefined;
}

const COLON = 0x3a;

/** Runs one command in a space, and throws its error. */
export async function runInSpace(
  client: Client,
  space: Uint8Array,
  command: Command,
  isWrite: boolean,
  options?: OperationOptions,
): Promise<RespValue> {
  return (await runOnKey(client, { database: 0, space, name: space }, [command], isWrite, options))[0] ?? null;
}

export async function hasJobsAndIndexes(client: Client): Promise<boolean> {
  await client.ready();
  return capabilitiesOf(client.topology?.format ?? 0).markedSpaces;
}

/** Members of a JSON document: the bytes as text, and also in base64 unless they are UTF-8. */
export function textMembers<Name extends string>(name: Name, given: Uint8Array): TextMembers<Name> {
  const bytes = Buffer.from(given);
  const exact = !isUtf8(bytes) && { [`${name}Base64`]: bytes.toString('base64') };
  return { [name]: bytes.toString(), ...exact } as TextMembers<Name>;
}

export type TextMembers<Name extends string> = Readonly<
  Record<Name, string> & Partial<Record<`${Name}Base64`, string>>
>;

/** Undefined if the space is absent. */
export async function describeSpace(
  client: Client,
  space: Uint8Array,
  options?: OperationOptions,
): Promise<SpaceFacts | undefined> {
  const commands = [[SpaceCommand.size], ...((await hasJobsAndIndexes(client)) ? [[SpaceCommand.indexes]] : [])];
  const [size, listed = []] = await runOnKey(client, { database: 0, space, name: space }, commands, false, options);
  const [keys = 0, bytes = 0, expiresAtMs = 0, jobs = 0, receipts = 0] = (size as RespValue[]).map(Number);
  if (keys + expiresAtMs + jobs + receipts === 0) return undefined;
  const indexes = (listed as RespValue[][]).map(([definition, ...numbers]) => {
    const [prefix, unique, ...fields] = JSON.parse(Buffer.from(definition as Uint8Array).toString());
    const [entries = 0, bytes = 0, keysDone = 0, keysLeft = 0] = numbers.map(Number);
    return { prefix, fields, unique: unique === 1, entries, bytes, keysDone, keysLeft };
  });
  const expiresAt = expiresAtMs === 0 ? null : new Date(expiresAtMs).toISOString();
  return { keys, bytes, expiresAt, jobs, receipts, indexes };
}

/** It builds no index, and fails with `index-building` unless that is complete. */
async function query(
  client: Client,
  space: Uint8Array,
  head: Command,
  { index: { prefix, unique, fields }, values, start = '', end = '' }: IndexQuery,
  options?: OperationOptions,
): Promise<RespValue> {
  const command = [...head, JSON.stringify([prefix, Number(unique), ...fields]), start, end, ...values];
  return runInSpace(client, space, command, false, options).catch((error: Error) => {
    if (!error.message.startsWith('BUILDING ')) throw error;
    const message = 'The index is not complete. A program that uses it, or calls prepare(), builds it.';
    throw new MemDbError('index-building', message, { outcome: 'not-applied', cause: error });
  });
}

export async function countIndexRows(
  client: Client,
  space: Uint8Array,
  asked: IndexQuery,
  options?: OperationOptions,
): Promise<number> {
  return Number(await query(client, space, [SpaceCommand.count], asked, options));
}

/** Each page is of one moment. It may have fewer rows than its limit, and yet not be the last. */
export async function readIndexPage(
  client: Client,
  space: Uint8Array,
  asked: IndexQuery,
  { limit = RANGE_ROWS_MAX, reverse: isReverse = false, cursor, ...options }: IndexPageOptions = {},
): Promise<IndexPage> {
  // The first letter tells the direction.
  const mark = isReverse ? 'r' : 'f';
  if (cursor !== undefined && !(cursor[0] === mark && /^[\w-]{2,16384}$/.test(cursor))) throw badCursorError();
  const first = isReverse ? ABOVE_ALL_NAMES : '';
  const request = encodeRangeRequest({
    ...{ database: 0, prefix: '', from: '', to: ABOVE_ALL_NAMES, delimiter: '', isReverse, wantsValues: true },
    position: cursor === undefined ? first : byteText(Buffer.from(cursor.slice(1), 'base64url')),
    limit: Math.min(limit, RANGE_ROWS_MAX),
  });
  const reply = (await query(
    client,
    space,
    [SpaceCommand.lookup, Uint8Array.from(request)],
    asked,
    options,
  )) as Uint8Array;
  const { rows, next } = decodeRangePage(reply, viewOf(reply), 0, reply.length);
  const prefix = Buffer.from(asked.index.prefix);
  return {
    rows: rows.map(({ name, value }) => ({
      key: Buffer.concat([prefix, name.subarray(name.lastIndexOf(COLON) + 1)]),
      value,
    })),
    cursor: next === undefined ? undefined : mark + Buffer.from(next, 'latin1').toString('base64url'),
  };
}

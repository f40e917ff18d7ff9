import { Buffer } from 'node:buffer';
import {
  claimIn,
  decodeLockLine,
  isLineOfKey,
  isTicketId,
  LOCKS_REPORTED,
  type LockTicket,
  MemDbError,
  textBytes,
} from '@memdb/protocol';
import { sendCommands } from '../calls/send-commands.js';
import type { Client } from '../client.js';
import { checkedReply, optional, readBytes } from '../collections/replies.js';
import { noLockError } from '../locks/tickets.js';
import type { OperationOptions } from '../options.js';
import { askNodes, type MissingNode } from './ask-nodes.js';
import { inParallel } from './in-parallel.js';

const WAITERS_SHOWN = 20;
const VALUE_CHARACTERS_SHOWN = 256;
const READS_IN_FLIGHT = 16;

type ShownTicket = {
  readonly id: string;
  /** The "host:port" of its program; undefined if no node that answers remembers it. */
  readonly address: string | undefined;
  readonly leaseMs: number;
  /** When it has joined the line or was last renewed, by its program's clock. */
  readonly writtenAtMs: number | undefined;
  /** The beginning of what a candidate of an election publishes. */
  readonly value: string | undefined;
};

export type ClusterLocks = {
  /** The first hundred, in the order of their names. */
  readonly locks: {
    readonly name: Uint8Array;
    readonly holder: ShownTicket;
    /** The first twenty of all that are `waiting`. */
    readonly waiters: ShownTicket[];
    readonly waiting: number;
  }[];
  readonly hasMore: boolean;
  readonly missing: MissingNode[];
};

/** The held locks with a prefix. Their replicas know the names, since they time the leases, so no key is scanned. */
export async function clusterLocks(
  client: Client,
  prefix: Uint8Array,
  options?: OperationOptions,
): Promise<ClusterLocks> {
  const { answers, missing } = await askNodes(client, (node) => client.admin.locks(node, prefix, options));
  const names = [...new Set(answers.flatMap(({ answer }) => answer.keys.map((key) => atob(key))))].sort();
  const lines = await inParallel(
    names.slice(0, LOCKS_REPORTED).map((name) => textBytes(name)),
    READS_IN_FLIGHT,
    async (name) => {
      const line = await readLine(client, name);
      return { name, tickets: line.slice(0, 1 + WAITERS_SHOWN), waiting: line.length - 1 };
    },
  );
  const holders = lines.flatMap(({ tickets }) => tickets.map(({ holder }) => holder)).filter(isTicketId);
  const senders = await askNodes(client, async (node) =>
    missing.some((one) => one.node === node) ? [] : client.admin.lockSenders(node, holders, options),
  );
  const addresses = new Map(
    holders.map((holder, at) => [holder, senders.answers.flatMap(({ answer }) => answer[at] ?? [])[0]]),
  );
  const locks = lines.flatMap(({ name, tickets, waiting }) => {
    const [holder, ...waiters] = tickets.map((ticket) => showTicket(ticket, addresses.get(ticket.holder)));
    return holder === undefined ? [] : [{ name, holder, waiters, waiting }];
  });
  const hasMore = names.length > LOCKS_REPORTED || answers.some(({ answer }) => answer.hasMore);
  return { locks, hasMore, missing: [...missing, ...senders.missing] };
}

/**
 * Removes the holder of the lock with this stored key, or all its tickets, and returns those. A holder that lives learns of it only at
 * its next renewal.
 */
export async function breakLock(
  client: Client,
  key: Uint8Array,
  which: 'holder' | 'all',
  options?: OperationOptions,
): Promise<ShownTicket[]> {
  const [reply] = await sendCommands(client, key, [['get', key]], false, options);
  const value = optional(readBytes)(checkedReply(reply));
  const line = value === undefined ? [] : decodeLockLine(value);
  if (line === undefined) throw noLockError(key);
  const removed = which === 'all' ? line : line.slice(0, 1);
  const edits = removed.map((ticket) => ({ verb: 'leave', ticket }) as const);
  if (edits.length !== 0) await client.admin.editLock(key, edits, options);
  return removed.map((ticket) => showTicket(ticket, undefined));
}

/** Reads from a quorum, since one replica may be behind. The line is empty if the key is free, or holds a copy of another lock. */
async function readLine(client: Client, name: Uint8Array): Promise<LockTicket[]> {
  try {
    const { bytes } = await client.getVersion(name);
    const line = (bytes && decodeLockLine(bytes)) ?? [];
    return isLineOfKey(line, name) ? line : [];
  } catch (error) {
    if (error instanceof MemDbError && error.code === 'wrong-type') return [];
    throw error;
  }
}

/** Whether this value makes the stored key a held lock, which no deletion removes. */
export function isHeldLock(key: Uint8Array, value: Uint8Array): boolean {
  // It spares most values the parsing.
  if (!Buffer.from(value.buffer, value.byteOffset, value.length).includes('"leaseMs"')) return false;
  const line = decodeLockLine(value);
  return line !== undefined && isLineOfKey(line, key) && claimIn(key, value) === undefined;
}

function showTicket({ holder, leaseMs, at, value }: LockTicket, address: string | undefined): ShownTicket {
  return {
    id: holder,
    address,
    leaseMs,
    writtenAtMs: typeof at === 'number' ? at : undefined,
    value: typeof value === 'string' ? value.slice(0, VALUE_CHARACTERS_SHOWN) : undefined,
  };
}

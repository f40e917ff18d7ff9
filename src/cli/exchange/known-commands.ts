import type { Client } from '@memdb/client';
import { FORMAT_HIGHEST, FORMAT_WHOLE_REDIS } from '../../model/cluster-format.js';
import { PROPOSER_COMMANDS } from '../../redis/commands/atomic/table.js';
import { RedisError } from '../../redis/commands/reply.js';

/** What import, export and compare learn from the table of Redis commands. */

/** What a key may have beside its elements and expiry, and libraries. Each needs some commands. */
const FEATURE_COMMANDS = {
  consumerGroups: ['xgroup', 'xclaim', 'xinfo', 'xpending'],
  fieldExpiries: ['hpexpireat', 'hpexpiretime'],
  libraries: ['function'],
} as const;

export type Feature = keyof typeof FEATURE_COMMANDS;
export type Features = Readonly<Record<Feature, boolean>>;

/** Whether a cluster of this format runs the command in some database. */
export function isKnownCommand(name: string, format: number): boolean {
  const command = PROPOSER_COMMANDS.get(name);
  if (command?.kind !== 'keys' || command.keys[0] !== 0 || command.arity !== -1)
    return command !== undefined && format > 0;
  // Some rows only answer that MemDB lacks the command.
  try {
    command.step([], { nowMs: 0 });
    return true;
  } catch (error) {
    return !(error instanceof RedisError && error.message.includes('lacks'));
  }
}

export function featuresOfFormat(format: number): Features {
  const has = (feature: Feature): boolean =>
    format >= FORMAT_WHOLE_REDIS && FEATURE_COMMANDS[feature].every((name) => isKnownCommand(name, format));
  return { consumerGroups: has('consumerGroups'), fieldExpiries: has('fieldExpiries'), libraries: has('libraries') };
}

export function featuresOf(client: Pick<Client, 'topology'>): Features {
  return featuresOfFormat(client.topology?.format ?? 0);
}

/** Why a cluster lacks a feature, to follow "since". */
export function whyLacking(feature: Feature): string {
  return featuresOfFormat(FORMAT_HIGHEST)[feature]
    ? `the cluster is below format ${FORMAT_WHOLE_REDIS}`
    : 'MemDB has none';
}

export interface CommandKeys {
  readonly written: readonly Uint8Array[];
  readonly read: readonly Uint8Array[];
}

/** The keys of a command with these arguments. Undefined if the table does not tell them. */
export function keysOfCommand(name: string, given: readonly Uint8Array[]): CommandKeys | undefined {
  const command = PROPOSER_COMMANDS.get(name);
  if (command?.kind !== 'keys') return undefined;
  try {
    const { written = [], read = [] } = command.usedKeys?.(given, 0) ?? {};
    if (written.length > 0) return { written, read };
  } catch (error) {
    if (error instanceof RedisError) return undefined;
    throw error;
  }
  const [first, last, step] = command.keys;
  if (first === 0) return undefined;
  const written: Uint8Array[] = [];
  const end = Math.min(given.length, last < 0 ? given.length + 1 + last : last);
  for (let at = first; at <= end; at += step) written.push(given[at - 1]);
  return { written, read: [] };
}

import type { Client } from '@memdb/client';
import { byteText, capabilitiesOf, textBytes } from '@memdb/protocol';
import { FORMAT_HIGHEST, FORMAT_WHOLE_REDIS } from '../model/cluster-format.js';
import { fitsArity, usedKeysOf } from '../redis/commands/core/command-facts.js';
import { RedisError } from '../redis/commands/core/reply.js';
import { findCommand } from '../redis/commands/table.js';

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
  const command = findCommand(name);
  return command !== undefined && command.format <= format;
}

export function featuresOfFormat(format: number): Features {
  const has = (feature: Feature): boolean =>
    capabilitiesOf(format).groupsAndFunctions &&
    FEATURE_COMMANDS[feature].every((name) => isKnownCommand(name, format));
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
export function keysOfCommand(name: string, args: readonly Uint8Array[]): CommandKeys | undefined {
  const command = findCommand(name);
  if (command?.isWrite !== true || !fitsArity(command.arity, args.length + 1)) return undefined;
  try {
    const { written = [], read = [] } = usedKeysOf(command, args.map(byteText), 0);
    return written.length === 0 ? undefined : { written: written.map(textBytes), read: read.map(textBytes) };
  } catch (error) {
    if (error instanceof RedisError) return undefined;
    throw error;
  }
}

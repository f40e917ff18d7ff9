import { type CommandsReply, type CommandWords, decodeResp, type RespValue } from '@memdb/protocol';
import type { Key } from '../options.js';
import { bytesOf } from '../request/text.js';
import type { RelayOptions } from './commands.js';

/** A Redis command. A string is sent as UTF-8. */
export type Command = readonly (string | number | Uint8Array)[];

export interface CommandRelay {
  relayCommands(
    key: Key,
    commands: readonly CommandWords[],
    isWrite: boolean,
    options?: RelayOptions,
  ): Promise<CommandsReply>;
}

/** How tools run Redis commands: as one transaction on a stored key. An error is a reply. */
export async function sendCommands(
  relay: CommandRelay,
  key: Key,
  commands: readonly Command[],
  isWrite: boolean,
  options?: RelayOptions,
): Promise<RespValue[]> {
  const words = commands.map((command) => command.map((word) => bytesOf(typeof word === 'number' ? `${word}` : word)));
  return (await relay.relayCommands(key, words, isWrite, options)).replies.map(decodeResp);
}

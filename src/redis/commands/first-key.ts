import { byteText } from '@memdb/protocol';
import type { Arguments } from './arguments.js';
import type { Command } from './command.js';

/** The first key of a command, if it has one at a known position. */
export function firstKeyOf(command: Command, given: Arguments): Uint8Array | undefined {
  if (command.kind === 'script') return given.length > 2 && byteText(given[1]) !== '0' ? given[2] : undefined;
  return given[command.keys[0] - 1];
}

import type { KeyCommand } from '../command.js';
import { SET_COMBINATIONS, SORTED_SET_COMBINATIONS } from './combinations.js';
import { HASH_COMMANDS } from './hashes.js';
import { LIST_COMMANDS } from './lists.js';
import { LIST_POPS, SORTED_SET_POPS } from './pops.js';
import { SET_COMMANDS } from './sets.js';
import { SORT_COMMANDS } from './sort.js';
import { SORTED_SET_COMMANDS } from './sorted-sets.js';
import { XREAD_COMMAND } from './stream-reads.js';
import { STREAM_COMMANDS } from './streams.js';

const BY_CATEGORY: Readonly<Record<string, readonly KeyCommand[]>> = {
  hash: HASH_COMMANDS,
  set: [...SET_COMMANDS, ...SET_COMBINATIONS],
  sortedset: [...SORTED_SET_COMMANDS, ...SORTED_SET_COMBINATIONS, ...SORTED_SET_POPS],
  list: [...LIST_COMMANDS, ...LIST_POPS, ...SORT_COMMANDS],
  stream: [...STREAM_COMMANDS, XREAD_COMMAND],
};

/** The commands on hashes, sets, sorted sets, lists and streams. */
export const COLLECTION_COMMANDS: readonly KeyCommand[] = Object.entries(BY_CATEGORY).flatMap(([category, commands]) =>
  commands.map((command) => ({ ...command, category })),
);

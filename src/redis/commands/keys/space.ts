import { CollectionType, JOB_STATES, SpaceCommand } from '@memdb/protocol';
import { Space } from '../../../collections/spaces/space.js';
import type { Arguments } from '../core/arguments.js';
import { type Command, commandsOf, NO_KEYS } from '../core/command.js';
import type { KeySpace } from '../core/key-space.js';
import { RedisError, type Reply } from '../core/reply.js';
import { parseExpiryWords } from './expiry.js';

/** The commands on a space as a whole (PROTOCOL.md, "Spaces"). */

const { read, write } = commandsOf('internal');

export function spaceOf({ atomic }: KeySpace): Space {
  if (atomic instanceof Space) return atomic;
  throw new RedisError('ERR this command works only in a space');
}

/** For a write that only a tree with marks can store. */
export function markedSpaceOf(keys: KeySpace): Space {
  const space = spaceOf(keys);
  if (space.keys.writesMarks) return space;
  throw new RedisError('FORMAT Indexes and jobs need cluster format 10, which begins when all nodes are upgraded.');
}

function size(keys: KeySpace): Reply {
  const space = spaceOf(keys);
  if (!space.exists) return [0, 0, 0];
  const sizes = [space.size, space.bytes, space.expiresAtMs];
  const { jobs } = space;
  if (jobs?.isEmpty !== false) return sizes;
  const counts = jobs.queuesAt(space.nowMs).flatMap((facts) => JOB_STATES.map((state) => facts[state]));
  return [...sizes, counts.reduce((sum, count) => sum + count, 0), jobs.receiptCount];
}

function expire(keys: KeySpace, words: Arguments): Reply {
  const space = spaceOf(keys);
  const expiresAtMs = parseExpiryWords(words, keys.nowMs, SpaceCommand.expire);
  if (!space.exists) return 0;
  if (expiresAtMs !== 0 && expiresAtMs <= keys.nowMs) space.clear();
  else space.expire(expiresAtMs);
  return 1;
}

/** A flush sends it to the space's key as to any other. */
function drop(keys: KeySpace): Reply {
  if (keys.atomic === undefined) return Number(keys.typeOf('') === CollectionType.space && keys.delete(''));
  const space = spaceOf(keys);
  const { exists } = space;
  space.clear();
  return Number(exists);
}

export const SPACE_COMMANDS: readonly Command[] = [
  read(SpaceCommand.size, 1, size, { keys: NO_KEYS }),
  write(SpaceCommand.expire, -1, expire, { keys: NO_KEYS }),
  write(SpaceCommand.drop, 1, drop, { keys: NO_KEYS }),
];

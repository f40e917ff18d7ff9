import { ABOVE_ALL_NAMES, boundAbovePrefix, RANGE_ROWS_MAX, SpaceCommand } from '@memdb/protocol';
import { STRING_TYPE } from '../../../collections/entry.js';
import { decodeToken, encodeToken, isTokenText } from '../../../collections/spaces/changes-token.js';
import { changesOf } from '../../../collections/spaces/space-changes.js';
import { guardOf, type PageParts, type SpacePart } from '../../../collections/spaces/space-part.js';
import { sized } from '../../../collections/tree-node.js';
import { type Arguments, numberOf } from '../core/arguments.js';
import { type Command, commandsOf, NO_KEYS } from '../core/command.js';
import type { KeySpace } from '../core/key-space.js';
import { OK, RedisError, type Reply } from '../core/reply.js';
import { spaceOf } from './space.js';

/** The commands that follow a space's changes, and that let several requests read one moment of it (PROTOCOL.md, "Spaces"). */

const { read } = commandsOf('internal');

/** `memdb.changes prefix token limit values [all]`. A page bounds its own work. */
function changes(keys: KeySpace, [prefix, text, limit, values, all]: Arguments): Reply {
  const space = spaceOf(keys);
  if (!isTokenText(text)) throw new RedisError('ERR this is no token of the changes of a space');
  const subject = sized(space.identity) + sized(prefix);
  const wantsValues = values === '1';
  const given = decodeToken(text, subject);
  const request = {
    prefix,
    token: given === undefined || all !== undefined ? { since: 0 } : given,
    limit: Math.max(1, Math.min(numberOf(limit), RANGE_ROWS_MAX)),
    wantsValues,
  };
  return space.pages.work.withoutLimit(() => {
    space.settle();
    const { cleared, puts, token, isWhole, isEmpty } = changesOf(space.keys, request);
    const part = { from: prefix, to: boundAbovePrefix(prefix) };
    space.lastPage = { rows: puts.length, read: part, rest: token.pass && part };
    return [
      encodeToken(token, subject),
      Number(isWhole),
      Number(isEmpty),
      space.exists ? space.expiresAtMs : 0,
      cleared.flatMap(([after = null, before = null]) => [after, before]),
      puts.flatMap(([name, entry]) => {
        const value = wantsValues && entry.type === STRING_TYPE ? entry.text : null;
        return [name, entry.type, value, entry.version, entry.expiresAtMs];
      }),
      Number(given === undefined),
    ];
  });
}

function lastPageOf(keys: KeySpace): PageParts {
  const { lastPage } = spaceOf(keys);
  if (lastPage === undefined) throw new RedisError('ERR this command must follow a page');
  return lastPage;
}

/** `memdb.guard`: the words for `memdb.unchanged` that hold while the last page would be the same. */
function guard(keys: KeySpace): Reply {
  const space = spaceOf(keys);
  return guardOf(space.keys, space.nowMs, lastPageOf(keys).read);
}

/** The guard of a part, and a pin if the node gives one. */
function pin(keys: KeySpace, part: SpacePart): Reply {
  const space = spaceOf(keys);
  space.settle();
  return [...guardOf(space.keys, space.nowMs, part), ...(space.host?.pin() ?? [])];
}

/** `memdb.hold rows`: pins the rest of the last page, if there is one and the page has fewer rows than that; 0 is any number. */
function hold(keys: KeySpace, [wanted]: Arguments): Reply {
  const { rows, rest } = lastPageOf(keys);
  return rest === undefined || rows >= (numberOf(wanted) || Number.POSITIVE_INFINITY) ? null : pin(keys, rest);
}

export const SPACE_READS: readonly Command[] = [
  read(SpaceCommand.changes, -5, changes, { keys: NO_KEYS }),
  read(SpaceCommand.guard, 1, guard, { keys: NO_KEYS }),
  read(SpaceCommand.hold, 2, hold, { keys: NO_KEYS }),
  read(SpaceCommand.pin, 1, (keys) => pin(keys, { from: '', to: ABOVE_ALL_NAMES }), { keys: NO_KEYS }),
  // The node has chosen the root by it.
  read(SpaceCommand.at, -2, () => OK, { keys: NO_KEYS }),
];

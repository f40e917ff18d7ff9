/** Says the commands of a source in words that MemDB can repeat, one key at a time where that is the same. */

import { textBytes } from '@memdb/protocol';
import { textOf, type Words } from '../replies.js';
import type { SourceCommand } from './feed.js';

type Given = readonly Uint8Array[];
type Rewrite = (args: Given) => readonly (readonly [name: string, ...args: Given])[];

const lower = (word: Uint8Array | undefined): string => textOf(word).toLowerCase();
const deleteEach: Rewrite = (keys) => keys.map((key) => ['del', key]);
const setEach = (pairs: Given, options: Given = []): ReturnType<Rewrite> =>
  pairs.flatMap((key, at) => (at % 2 === 0 ? [['set', key, pairs[at + 1], ...options] as const] : []));

/** The number of words of each option of `XADD` and `XTRIM` that makes no difference once the source has run them. */
const SPENT_OPTIONS: ReadonlyMap<string, number> = new Map(
  Object.entries({ limit: 2, keepref: 1, idmpauto: 2, idmp: 3 }),
);

function withoutSpentOptions(args: Given): Given {
  const words = [...args];
  // The options end at the id of the new entry.
  for (let at = 1; at < words.length && !/^\d/.test(lower(words[at]));) {
    const option = lower(words[at]);
    if (SPENT_OPTIONS.has(option)) words.splice(at, SPENT_OPTIONS.get(option));
    else if (option === 'maxlen' || option === 'minid') at += lower(words[at + 1]) === '=' ? 3 : 2;
    else at++;
  }
  return words;
}

/** A source sends only commands that had an effect, so their conditions held. */
const REWRITES: ReadonlyMap<string, Rewrite> = new Map(
  Object.entries<Rewrite>({
    del: deleteEach,
    unlink: deleteEach,
    mset: setEach,
    msetnx: setEach,
    msetex: ([count, ...rest]) => setEach(rest.splice(0, 2 * Number(textOf(count))), rest),
    smove: ([from, to, member]) => [
      ['srem', from, member],
      ['sadd', to, member],
    ],
    rpoplpush: (keys) => [['lmove', ...keys, textBytes('right'), textBytes('left')]],
    xadd: (args) => [['xadd', ...withoutSpentOptions(args)]],
    xtrim: (args) => [['xtrim', ...withoutSpentOptions(args)]],
  }),
);

export function simplified(command: SourceCommand): readonly SourceCommand[] {
  const { database } = command;
  return REWRITES.get(command.name)?.(command.args).map(([name, ...args]) => ({ database, name, args })) ?? [command];
}

/** Its arguments: `keepref`, `delref` or `acked`; 1 if only entries count that the group acknowledges now; the group; ids. */
const DELETE_ENTRIES = `local key, policy = KEYS[1], ARGV[1]
local groups = policy == 'keepref' and {} or redis.call('XINFO', 'GROUPS', key)
for at = 4, #ARGV do
  local id = ARGV[at]:find('-') and ARGV[at] or ARGV[at] .. '-0'
  if ARGV[2] == '0' or redis.call('XACK', key, ARGV[3], id) == 1 then
    local isNeeded = false
    for _, group in ipairs(groups) do
      if policy == 'delref' then redis.call('XACK', key, group[2], id)
      elseif #redis.call('XPENDING', key, group[2], id, id, 1) > 0 or #redis.call('XRANGE', key, id, group[8], 'COUNT', 1) == 0 then isNeeded = true end
    end
    if not isNeeded then redis.call('XDEL', key, id) end
  end
end`;

/** A script that does what `XACKDEL` or `XDELEX` of Redis 8 does; undefined for other commands. */
export function asScript({ name, args: [key, ...rest] }: SourceCommand): Words | undefined {
  if (name !== 'xackdel' && name !== 'xdelex') return undefined;
  const group = name === 'xackdel' ? rest.shift() : undefined;
  const at = rest.findIndex((word) => lower(word) === 'ids');
  const ids = rest.splice(at, 2 + Number(textOf(rest[at + 1]))).slice(2);
  return [
    'eval',
    DELETE_ENTRIES,
    1,
    key,
    lower(rest[0]) || 'keepref',
    Number(group !== undefined),
    group ?? '',
    ...ids,
  ];
}

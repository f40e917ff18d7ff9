import { byteText, textBytes } from '@memdb/protocol';
import type { ExecutionContext } from 'ava';
import type { KeyRing } from '../../../src/config/key-ring.js';
import { FORMAT_HIGHEST } from '../../../src/model/cluster-format.js';
import { databaseKeyPrefix } from '../../../src/model/database-prefix.js';
import { HttpCommands } from '../../../src/remote-redis/http-commands.js';
import { RealNode, until } from '../../harness/support/real-node.js';
import {
  AREAS,
  distinctAreas,
  type Kind,
  keysOfAllKinds,
  may,
  mayUseDatabase,
  nativeClientOf,
  numberFor,
  redisClientOf,
} from '../../harness/support/restricted-keys.js';
import { fromResp, realScripts } from './entry-points.js';
import type { RawRedis, Words } from './raw-redis.js';
import { COMMANDS_OF_CONNECTIONS, COMMANDS_ON_NAMES, FLUSHES, LISTINGS, OPEN_COMMANDS } from './rights-table.js';

export const REFUSAL: RegExp = /(?<!errorstat_)NOPERM|has no right to/;
const PLACEHOLDER = /^[RWCH]\*?$/;

/** A node with a key of each kind. */
export async function start(t: ExecutionContext): Promise<{ node: RealNode; keys: KeyRing }> {
  const keys = keysOfAllKinds();
  const node = await RealNode.start({ requestTimeoutMs: 60_000 }, undefined, { keys, partitions: 4 });
  t.teardown(() => node.stop());
  await until(() => node.node.replication?.sets.format === FORMAT_HIGHEST);
  return { node, keys };
}

/** Sends commands, each as one text, and decodes their replies. */
export async function run(client: RawRedis, ...commands: (string | Words)[]): Promise<unknown[]> {
  const replies = await client.send(commands.map((one) => (typeof one === 'string' ? one.split(' ') : one)));
  return replies.map(fromResp);
}

interface Case {
  readonly words: Words;
  /** The key that a script declares. */
  readonly key: string | undefined;
  readonly isAllowed: boolean;
}

/** Each command with all its names in `shop:`, and with each name in turn in each area where the key has other rights. */
function casesOf(rows: readonly Words[], kind: Kind, database: number): Case[] {
  return rows.flatMap((row) => {
    const places = row.flatMap((word, at) => (PLACEHOLDER.test(word) ? [at] : []));
    const variants = [
      [0, ''] as const,
      ...places.flatMap((place) =>
        distinctAreas(kind)
          .slice(1)
          .map((area) => [place, area] as const),
      ),
    ];
    return variants.map(([place, area]) => {
      const nameAt = (at: number): string => `${at === place ? area : AREAS[0]}${row[at][1] ?? places.indexOf(at)}`;
      const isAllowed = places.every((at) =>
        may(kind, /[WC]/.test(row[at]) ? 'write' : 'read', nameAt(at), /[RW]/.test(row[at]) ? database : undefined),
      );
      const words = row.map((word, at) => (places.includes(at) ? nameAt(at) : word));
      return { words, key: words[row.indexOf('W')] ?? words[row.indexOf('R')], isAllowed };
    });
  });
}

function asScript({ words: [name, ...given], key }: Case): Words {
  return ['eval', `return redis.call('${name}', unpack(ARGV))`, ...(key === undefined ? ['0'] : ['1', key]), ...given];
}

/** The cases whose reply is not what their rights say. */
function wrongCases(cases: readonly Case[], replies: readonly string[]): string[] {
  return cases.flatMap(({ words, isAllowed }, at) =>
    REFUSAL.test(replies[at]) === isAllowed ? [`${words.join(' ')}: ${replies[at]}`] : [],
  );
}

function mayFlush(kind: Kind, words: Words, database: number): boolean {
  if (kind === 'keeper') return !words.join().includes('flush');
  if (words[0] === 'flushdb') return may(kind, 'write', '', database);
  return kind === 'full' || (kind === 'ranged' && words[0] === 'flushall');
}

/** Sends each command in each way, and checks that it is refused exactly if the key lacks a right. */
export async function checkEachCommand(t: ExecutionContext, kind: Kind, database: number): Promise<void> {
  const { node, keys } = await start(t);
  const [client, full] = [await redisClientOf(t, node, kind, database), await redisClientOf(t, node, 'full', database)];
  const guarded = AREAS.filter((area) => !may(kind, 'write', area, database)).flatMap((area) => [
    `${area}0`,
    `${area}1`,
  ]);
  await run(full, ...guarded.map((name) => `set ${name} 7`), 'ping');

  const cases = casesOf(COMMANDS_ON_NAMES, kind, database);
  t.deepEqual(wrongCases(cases, await client.send(cases.map(({ words }) => words))), [], 'alone');
  t.deepEqual(wrongCases(cases, await client.send(cases.map(asScript))), [], 'in a script');
  const inTransaction = await client.send(cases.flatMap(({ words }) => [['multi'], words, ['exec']]));
  const joined = cases.map((_, at) => inTransaction.slice(3 * at, 3 * at + 3).join(''));
  t.deepEqual(wrongCases(cases, joined), [], 'in a transaction');

  const native = await nativeClientOf(t, node, kind);
  const options = { nowMs: Date.now, local: realScripts(t), keyCount: () => 0, database: numberFor(kind, database) };
  const http = new HttpCommands(native, { ...options, rights: () => keys.rights(kind) });
  const bound = { admitRead: () => {}, admitWrite: () => {} };
  const overHttp = await http.run(
    cases.map(({ words }) => words.map(textBytes)),
    bound,
    () => {},
  );
  t.deepEqual(wrongCases(cases, overHttp.map(String)), [], 'over HTTP');
  if (database === 16) {
    const all = [
      ...cases,
      ...casesOf(
        [
          ['memdb.versions', 'R'],
          ['memdb.since', '0', 'R'],
          ['memdb.unchanged', 'R', '0'],
          ['memdb.add', 'W', '1', '0', '9'],
          ['memdb.commit', '2', 'persist', 'W', '3', 'del', 'W', 'W'],
        ],
        kind,
        database,
      ),
    ];
    const sent = all.map(({ words }) =>
      native
        .relayCommands(databaseKeyPrefix(database), [words.map(textBytes)], true)
        .then(({ replies }) => replies.map(byteText).join(), String),
    );
    t.deepEqual(wrongCases(all, await Promise.all(sent)), [], 'as a native execute');
  }

  for (const name of guarded) t.deepEqual(await run(full, `get ${name}`, `ttl ${name}`), ['7', -1], name);
  const [stored] = (await run(full, 'keys *')) as string[][];
  t.deepEqual(stored.filter((name) => !may(kind, 'write', name, database)).sort(), guarded.toSorted());

  for (const row of COMMANDS_OF_CONNECTIONS) {
    const some = casesOf([row], kind, database);
    const own = await redisClientOf(t, node, kind, database);
    t.deepEqual(wrongCases(some, await own.sendInTurn(some.map(({ words }) => words))), []);
    own.close();
  }
  const others: Case[] = [
    ...LISTINGS.map((words) => ({
      words,
      isAllowed: mayUseDatabase(kind, database),
    })),
    ...FLUSHES.map((words) => ({
      words,
      isAllowed: mayFlush(kind, words, database),
    })),
    ...OPEN_COMMANDS.map((words) => ({ words, isAllowed: true })),
  ].map((one) => ({ ...one, key: undefined }));
  t.deepEqual(wrongCases(others, await client.send(others.map(({ words }) => words))), []);
}

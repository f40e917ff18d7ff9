import { readFileSync } from 'node:fs';
import { inspect } from 'node:util';
import { type Client, type Keyspace, queue, type Transaction } from '@memdb/client';
import test from 'ava';
import { failureOf, withClient } from './support/client-stage.js';

const ROWS = readFileSync(new URL('../../../test/client/slips.txt', import.meta.url), 'utf8')
  .split('\n')
  .filter((line) => /^\w/.test(line))
  .map((line) => {
    const [[call], kinds, takes] = line.split('|').map((field) => field.split(' ').filter(Boolean));
    const [handle, method] = call.split('.');
    return { call, handle, method, kinds, takes };
  });
type Row = (typeof ROWS)[number];

const HOUR_MS = 3_600_000;
const PROMISE = Promise.resolve('k');
const MISSING = [undefined, PROMISE];
/** Of each kind of argument a right one, and then the slips. */
const ARGUMENTS: Record<string, unknown[]> = {
  key: ['k', ...MISSING, null, '', 7],
  value: ['1', ...MISSING],
  'value?': ['1', PROMISE, 7],
  keys: [['k'], ...MISSING, 'k', [undefined], [PROMISE], ['']],
  values: [['k'], ...MISSING, [undefined], [PROMISE]],
  pairs: [[['k', '2']], ...MISSING, { k: '2' }, ['k', '2'], [['k', undefined]], [['k', PROMISE]]],
  scores: [[['k', 2]], ...MISSING, { k: 2 }, [['k', undefined]], [['k', '2']]],
  number: [0, ...MISSING, '', Number.NaN],
  amount: [1n, ...MISSING, '', 1.5],
  period: [HOUR_MS, ...MISSING, '', 60],
  id: [undefined, ...MISSING, ''],
  function: [() => 2, ...MISSING],
  comparison: [{ expected: '1', next: '2' }, ...MISSING, { expected: '1', nxt: '2' }, { expected: '1', next: PROMISE }],
  change: [
    JSON.parse('{ "then": { "set": "2" } }'),
    ...MISSING,
    { than: 'delete' },
    { if: { value: undefined } },
    { expiry: { ttlMs: undefined } },
    { expiry: { at: new Date(2e9) } },
  ],
  nothing: [undefined],
  queue: [queue('mails'), ...MISSING, 'mails'],
  data: [{}, ...MISSING],
  jobKey: [7, ...MISSING, '', 1.5],
};
/** Of each option a right value, and then the slips. */
const OPTIONS: Record<string, unknown[]> = {
  consistency: ['all', 'majority', ''],
  ttlMs: [HOUR_MS, 0, '60', 2e12, PROMISE],
  expiresAt: [new Date(2e12), new Date(2e9), 2e12, ''],
  replies: ['all', 0, ''],
  leaseMs: [10_000, 30, ''],
  prefix: ['k', PROMISE, 7],
  cursor: ['', 'nonsense'],
  from: ['now', 'nonsense'],
  collections: [true, 'true'],
  counters: [true, 'true'],
  skipCollections: [true],
  max: [5n, 5],
  keyPrefix: ['tenant:'],
  token: [7],
};
/** The calls that need an option. */
const NEEDED: Record<string, object> = {
  deleteRange: { prefix: 'k' },
  entries: { skipCollections: true },
  tryAdd: { max: 5n },
  expire: { ttlMs: HOUR_MS },
};
const COLLECTIONS = ['hash', 'setOf', 'sortedSet', 'list'] as const;

type Handle = Record<string, (...given: unknown[]) => unknown>;
type Place = (use: (handle: unknown) => Promise<void>) => Promise<unknown>;

/** Each handle that has the call of a row. */
function placesOf(db: Client, { handle, method }: Row): Place[] {
  const at =
    (one: unknown): Place =>
    (use) =>
      use(one);
  const inTransaction =
    (open: (tx: Transaction) => unknown): Place =>
    (use) =>
      db.atomic().transaction((tx) => use(open(tx)));
  const databases: Keyspace[] = [db.database(1), ...(method === 'quorumGet' ? [] : [db.atomic(), db.space('tenant')])];
  const collection = COLLECTIONS.find((name) => name === handle);
  if (collection !== undefined)
    return [
      ...[db, db.atomic()].map((one) => at(one[collection](handle))),
      inTransaction((tx) => tx[collection](handle)),
    ];
  if (handle === 'tx') return [inTransaction((tx) => tx)];
  if (handle === 'txJson') return [inTransaction((tx) => tx.json())];
  if (handle === 'json') return databases.map((one) => at(one.json()));
  if (method === 'transaction') return [at(db.atomic()), at(db.space('tenant'))];
  if (handle === 'space') return [at(db.space('tenant'))];
  if (handle === 'db') return [db, ...databases].filter((one) => method in one).map(at);
  return [
    (use) => use(handle === 'admin' ? db.admin : handle === 'counter' ? db.counter('k') : db.election('election')),
  ];
}

/** Makes a call, and the first use of what it returns. */
async function call(handle: unknown, method: string, given: unknown[]): Promise<void> {
  const result = Object(await (handle as Handle)[method](...given)) as Handle;
  for (const use of ['next', 'return', 'release', 'leader', 'parts'])
    if (typeof result[use] === 'function') await result[use]();
}

/** The arguments of the calls that are right, and of those with one slip. */
function variantsOf({ method, kinds, takes }: Row, id: unknown): { right: unknown[][]; slips: unknown[][] } {
  const name = /lock|claim|election/i.test(method) ? method : 'k';
  const given = kinds.map((kind) => (kind === 'id' ? id : kind === 'key' ? name : ARGUMENTS[kind][0]));
  const withOptions = (options: object) => [
    ...given,
    { ...('expiresAt' in options && method === 'expire' ? {} : NEEDED[method]), ...options },
  ];
  const right = [withOptions({ timeoutMs: 5000, misspelt: undefined })];
  const slips = [
    ...kinds.flatMap((kind, at) => ARGUMENTS[kind].slice(1).map((slip) => withOptions({}).with(at, slip))),
    ...[60, 'EX', PROMISE].map((options) => [...given, options]),
    ...[{ timeout: 5 }, { ttl: 60 }].map(withOptions),
  ];
  for (const [option, [value, ...wrong]] of Object.entries(OPTIONS)) {
    // An atomic database has no `all`, and counters belong to no database.
    if (!takes.includes(option)) slips.push(withOptions({ [option]: value }));
    else if (option !== 'consistency' && option !== 'counters') right.push(withOptions({ [option]: value }));
    slips.push(...wrong.map((slip) => withOptions({ [option]: slip })));
  }
  return { right, slips };
}

async function fill(db: Client): Promise<void> {
  for (const one of [db, db.database(1), db.atomic(), db.space('tenant')]) await one.set('k', '1');
  await db.counter('k').add(1n, { consistency: 'serial' });
  for (const one of [db, db.atomic()])
    await Promise.all([
      one.hash('hash').set('1', '1'),
      one.setOf('setOf').add('1'),
      one.sortedSet('sortedSet').add('1', 0),
      one.list('list').pushLast('1'),
    ]);
}

async function contentOf(db: Client): Promise<unknown[]> {
  const content: unknown[] = [await db.counter('k').get()];
  for (const one of [db, db.database(1), db.atomic(), db.space('tenant')]) {
    content.push(await Array.fromAsync(one.range()), await one.getVersion('k'));
    for (const name of COLLECTIONS)
      content.push(await Array.fromAsync<unknown>(one[name](name).scan()), await one[name](name).expiresAt());
  }
  return content;
}

test('each call refuses every slip, and changes nothing', (t) =>
  withClient({ nodes: 1, replicationFactor: 1 }, async (db) => {
    const { operationId } = await db.cas('other', 'a', 'b', { timeoutMs: 1 }).catch((error) => error);
    await fill(db);
    const before = await contentOf(db);
    const accepted: string[] = [];
    for (const row of ROWS)
      for (const [at, place] of placesOf(db, row).entries())
        for (const slip of variantsOf(row, operationId).slips) {
          const failure = await failureOf(place((handle) => call(handle, row.method, slip)));
          if (!/^(bad-request|key-empty|not-supported) not-applied/.test(failure))
            accepted.push(`${row.call} ${at} ${inspect(slip, { breakLength: 200 })}: ${failure}`);
        }
    t.deepEqual(accepted, []);
    t.deepEqual(await contentOf(db), before);
    for (const row of ROWS)
      for (const place of placesOf(db, row))
        for (const given of variantsOf(row, operationId).right) {
          if (row.call === 'list.set') await fill(db);
          await t.notThrowsAsync(
            place((handle) => call(handle, row.method, given)),
            row.call,
          );
        }
  }));

/** These take no options, or serve gateways and tools. */
const OTHER_METHODS =
  /^(constructor|asBytes|json|hash|setOf|sortedSet|list|database|atomic|space|table|jobs|listNames|createRanges|createWatchSource|ready|close|on|off|useKey|resign|relay.*|openSnapshot|replicaState|executeUnlessEmpty|scanMembers)$/;

test('the table has every call of the client and its handles', (t) =>
  withClient({ nodes: 1, replicationFactor: 1 }, async (db) => {
    const prototypes = Object.entries({
      db,
      json: db.json(),
      space: db.space('tenant'),
      counter: db.counter('k'),
      election: db.election('k'),
      ...Object.fromEntries(COLLECTIONS.map((name) => [name, db[name]('k')])),
    }).map(([name, handle]) => [name, Object.getPrototypeOf(handle)]);
    const calls = [...prototypes, ['hash', Object.getPrototypeOf(Object.getPrototypeOf(db.hash('k')))]].flatMap(
      ([name, prototype]) =>
        Object.entries(Object.getOwnPropertyDescriptors(prototype)).flatMap(([method, { value }]) =>
          typeof value === 'function' && !OTHER_METHODS.test(method) ? `${name}.${method}` : [],
        ),
    );
    t.deepEqual(
      calls.filter((one) => !ROWS.some((row) => row.call === one)),
      [],
    );
  }));

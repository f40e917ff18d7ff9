import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, connect } from '@memdb/client';
import { databaseKeyPrefix } from '@memdb/protocol';
import { type Context, profileFolder } from '../context.js';
import { inTurns, longestCallMs, roundsOf } from '../generators/callers.js';
import { type MemdbPeer, memdbTotal, withMemdb } from '../peers/memdb.js';
import { atMost, rowOfCpu, rowOfFigures } from './row.js';

const DATABASE = 16;
const [SMALL_SCOPE_KEYS, KEYS_PER_CALL] = [1000, 500];
const [WRITERS, WRITES_PER_SECOND] = [64, 2000];
const VALUE = 'v'.repeat(100);
const PATIENT = { timeoutMs: 60_000 };

const nameOf = (scope: string, at: number): string => `${scope}${`${at}`.padStart(10, '0')}`;

/** Ranges of an atomic database while its proposer dies, and what the indexes of its other replicas cost. */
export function measureAtomicRanges(context: Context, keys: number): Promise<void> {
  const profileDirectory = profileFolder(context, 'ranges-atomic');
  return withMemdb(context.children, { durability: 'sync', nodes: 3, profileDirectory }, async (memdb) => {
    const client = await connect(memdb.url, { ...PATIENT, connectTimeoutMs: PATIENT.timeoutMs });
    try {
      await measure(context, memdb, client, keys);
    } finally {
      await client.close();
    }
  });
}

async function measure(context: Context, memdb: MemdbPeer, client: Client, keys: number): Promise<void> {
  const db = client.database(DATABASE);
  const fill = (scope: string, count: number): Promise<void> => {
    const entriesOf = (batch: number) =>
      Array.from({ length: KEYS_PER_CALL }, (_, at) => [nameOf(scope, batch * KEYS_PER_CALL + at), VALUE] as const);
    return inTurns(count / KEYS_PER_CALL, (batch) => db.setMany(entriesOf(batch)), 4);
  };
  const latest = async (prefix: string): Promise<void> => {
    let rows = 0;
    for await (const _ of db.range({ prefix, reverse: true, limit: 10 })) rows++;
    assert.equal(rows, 10);
  };
  await fill('tag:', SMALL_SCOPE_KEYS);
  await fill('order:', keys);
  await Promise.all(['tag:', 'order:'].map(latest));
  await untilIndexed(memdb);

  let written = keys;
  const write = (scope: string): Promise<unknown> => db.set(nameOf(scope, written++), VALUE);
  const sides = ['order:', 'other:'].map((scope) => ({ pids: memdb.pids, call: () => write(scope) }));
  const [indexed, peer] = await roundsOf(context, sides, WRITERS);
  context.rows.push(
    rowOfCpu('atomic: CPU for a new key in an index', 'in none', { memdb: indexed, peer }, atMost(1.5)),
  );

  const dying = sleep(5000).then(() => killProposer(client, memdb));
  const paced = (call: () => Promise<unknown>, pauseMs: number) => () => call().then(() => sleep(pauseMs));
  const [getMs, smallMs, largeMs] = await Promise.all([
    ...[() => db.get(nameOf('tag:', 0)), () => latest('tag:'), () => latest('order:')].map((call) =>
      longestCallMs(paced(call, 5), 1, dying),
    ),
    longestCallMs(
      paced(() => write('order:'), (1000 * WRITERS) / WRITES_PER_SECOND),
      WRITERS,
      dying,
    ),
  ]);
  context.notes.push(`atomic: the longest get while the proposer died took ${getMs.toFixed(0)} ms`);
  for (const [what, ms] of [
    [SMALL_SCOPE_KEYS, smallMs],
    [keys, largeMs],
  ])
    context.rows.push(
      rowOfFigures(
        `atomic: the longest page of a scope of ${what} keys while the proposer dies`,
        'milliseconds',
        'its target',
        ms,
        1000,
        atMost(1),
      ),
    );
}

/** Waits until no node's index has grown for a second. */
async function untilIndexed(memdb: MemdbPeer): Promise<void> {
  for (let last = -1, bytes = 0; bytes !== last; await sleep(1000))
    [last, bytes] = [bytes, await memdbTotal(memdb, 'range_index_bytes')];
}

async function killProposer(client: Client, { pids }: MemdbPeer): Promise<void> {
  const { owners } = await client.explain(databaseKeyPrefix(DATABASE));
  const { pid } = await client.admin.status(owners[0].node);
  assert.ok(pids.includes(pid as number), 'the proposer is no process of this benchmark');
  process.kill(pid as number, 'SIGKILL');
  await sleep(5000);
}

import type { Client } from '@memdb/client';
import { resultsOf } from '@memdb/client/tools';
import test from 'ava';
import { seededRandom } from '../../harness/support/seed.js';
import { hold } from './events.js';
import { cyclesOf } from './fault-cycles.js';
import { Ledger } from './ledger.js';
import { Load } from './load.js';
import { agreement, readBack } from './read-back.js';
import { RealCluster } from './real-cluster.js';
import { ReconfigurationWatch } from './reconfiguration-watch.js';

const random = seededRandom('grow');
const INITIAL_MEMBERS = 3;
/** Written at the start, so that a reconfiguration has data to move. */
const KEYS = 4000;
const VALUE_BYTES = 1000;
/** At this rate a reconfiguration lasts about a second, long enough to kill a node during it. */
const TRANSFER_RATE = '2MiB';
const MEASURED_MS = 2000;

/** Keys that are written once, many at a time. */
async function fill(client: Client, ledger: Ledger): Promise<void> {
  const writes = Array.from({ length: KEYS }, (_, index) => ledger.beginSet(`filled ${index}`, VALUE_BYTES));
  const results = await resultsOf(client.setMany(writes.map(({ key, value = '' }) => [key, value])));
  for (const [index, write] of writes.entries()) {
    const error = results[index]?.error;
    if (error === undefined) ledger.acknowledged(write);
    else ledger.failed(write, error);
  }
}

test('a cluster grows and shrinks under load without loss, with a node killed in each step', async (t) => {
  const most = INITIAL_MEMBERS + cyclesOf(1);
  const cluster = await RealCluster.start(t, { nodes: most, initialMembers: INITIAL_MEMBERS });
  const client = await cluster.connect();
  const admin = await cluster.connect({ role: 'admin', timeoutMs: 5000 });
  await admin.admin.change({ kind: 'set', name: 'transfer.rate', value: TRANSFER_RATE });
  const ledger = new Ledger();
  await fill(client, ledger);
  const load = new Load(t, client, ledger);
  await load.more('acknowledged', 500);
  const figures = [`p99 ${(await load.p99While(() => hold(MEASURED_MS))).toFixed(0)} ms at rest`];

  /** Kills and restarts one node during a reconfiguration. */
  const change = async (what: string, running: number, members: number): Promise<void> => {
    const begunMs = Date.now();
    const watch = await ReconfigurationWatch.begun(admin);
    const struck = random.below(running);
    const victim = cluster.node(struck);
    const p99 = await load.p99While(async () => {
      await victim.kill();
      victim.launch();
      await watch.done(members);
    });
    const seconds = ((Date.now() - begunMs) / 1000).toFixed(1);
    figures.push(`${what}, ${struck + 1} killed: ${seconds} s, ${watch.summary}, p99 ${p99.toFixed(0)} ms`);
    await load.more('acknowledged', 200);
  };

  for (let members = INITIAL_MEMBERS; members < most; members++) {
    cluster.node(members).launch();
    await change(`${members + 1} joins`, members + 1, members + 1);
  }
  for (let members = most; members > INITIAL_MEMBERS; members--) {
    await admin.admin.change({ kind: 'leave', node: members });
    await change(`${members} leaves`, members, members - 1);
    t.is((await cluster.node(members - 1).program.ended).code, 0);
  }
  await load.stop();
  t.log(`${INITIAL_MEMBERS} → ${most} → ${INITIAL_MEMBERS} nodes: ${ledger.summary()}`);
  for (const figure of figures) t.log(figure);
  t.deepEqual(load.broken, []);
  t.deepEqual(await readBack(client, ledger), []);
  t.is(await agreement(client, ledger.keysSince(0)), undefined);
});

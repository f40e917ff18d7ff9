import type { WireApplication, WireTopology } from '@memdb/protocol';
import { partitionOfDatabase } from '../../../../src/cluster/epochs/application-weights.js';
import { preferenceListsOf } from '../../../../src/cluster/epochs/epoch-roles.js';
import { roomyApplication } from '../actors/tenancy.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SLOW_SCRIPT } from '../world/sim-redis.js';
import { RedisRun } from './redis-run.js';

const SET = ['SET', 'k', 'late'];
const SCRIPT = ['EVAL', `${SLOW_SCRIPT} for i = 1, 5e6 do end return redis.call('SET', KEYS[1], 'late')`, '1', 'k'];

/**
 * An application gives a database back while a write to it is held up between the nodes or in a script, or is sent just as they
 * check it. It must keep the database with that write, or leave it empty without having acknowledged it.
 */
export function simulateLateWrites(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'late-writes', 3);
}

class Run extends RedisRun {
  constructor(seed: number) {
    super(seed, 'late-writes', (random) => ({
      nodes: 6,
      partitions: 8,
      hasOneOrder: true,
      // The longer time lets a write outlast both stages.
      requestTimeoutMs: random.pick([2000, 15_000]),
    }));
  }

  protected prepare(): Promise<void> {
    return this.pass(1000);
  }

  protected async incident(count: number): Promise<void> {
    const { cluster, random, world } = this;
    const application = roomyApplication(`lender${count}`, 32 + 2 * count, 2);
    const database = application.first + 1;
    const heldAt = (node: string): WireApplication | undefined =>
      cluster.node(node).topology?.applications?.all.find(({ name }) => name === application.name);
    this.#submit('n1', application);
    await this.demand('all nodes know the application', () => cluster.names.every(heldAt));
    const topology = cluster.topology as WireTopology;
    const replicas = preferenceListsOf(topology)[partitionOfDatabase(topology, database)].map(
      (node) => cluster.nameOf(node) as string,
    );
    const entry = random.pick(cluster.names);
    const witness = cluster.names.find((name) => name !== entry && !replicas.includes(name)) as string;
    const connection = await this.connect(entry, database);
    let reply: string | undefined;
    const write = (words = SET): void =>
      connection.send([words], (_, one) => {
        reply = one;
      });
    const kind = random.pick(['held-write', 'held-write', 'slow-script', 'write-amid-check']);
    this.begin(kind, entry);
    if (kind === 'slow-script') write(SCRIPT);
    if (kind === 'held-write') {
      for (const name of replicas) if (name !== entry) world.network.link(entry, name).cut();
      write();
    }
    this.#submit(witness, { ...application, shrinking: { count: 1, stage: 'closing' } });
    if (kind === 'write-amid-check') {
      await this.demand('the databases are checked', () => heldAt(entry)?.shrinking?.stage === 'checking');
      write();
    }
    const healAtMs = world.nowMs + random.between(1000, 20_000);
    const hasEnded = (name: string): boolean =>
      cluster.node(name).topology?.epoch !== topology.epoch && heldAt(name)?.shrinking === undefined;
    const isOver = (): boolean => [witness, ...replicas].every(hasEnded);
    await this.until(isOver, healAtMs - world.nowMs);
    world.network.heal();
    await this.demand('the change of the application has ended', isOver);
    await this.pass(5000);
    connection.close();
    const isStored = (await this.call(witness, database, ['EXISTS', 'k'])) !== ':0\r\n';
    if (isStored && heldAt(witness)?.count === 1) this.fail(`${application.name} has given a database back with a key`);
    if (!isStored && reply === '+OK\r\n') this.fail(`${application.name} has lost an acknowledged write`);
    for (const text of cluster.fatalTexts()) this.fail(text);
  }

  #submit(node: string, next: WireApplication): void {
    const revision = this.cluster.topology?.applications?.revision ?? 0;
    this.cluster.node(node).reconfigurer?.submit({ kind: 'application', revision, name: next.name, next }, false);
  }
}

import test from 'ava';
import { BareClient, type BareReply, LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SIM_PORT, SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

const INITIAL_MEMBERS = ['n1', 'n2', 'n3'];

class Stage {
  readonly world: SimWorld;
  readonly cluster: SimCluster;
  readonly session: SimSession;

  constructor(seed: number) {
    this.world = new SimWorld(seed);
    this.cluster = new SimCluster(this.world, { nodes: 4, initialMembers: 3 });
    this.cluster.start(INITIAL_MEMBERS);
    this.cluster.awaitReady(INITIAL_MEMBERS);
    this.session = new SimSession(this.cluster);
  }

  /** Sets a cluster-wide setting at run time. An undefined value restores each node's own configuration. */
  agree(name: string, value: string | undefined): void {
    const { cluster, world } = this;
    const refusal = cluster.node('n2').reconfigurer?.submit({ kind: 'set', name, value }, false);
    if (refusal !== undefined) throw new Error(refusal);
    const isInForce = (node: string): boolean =>
      cluster.node(node).topology?.settings.find((setting) => setting.name === name)?.value === value;
    if (!world.runUntil(() => INITIAL_MEMBERS.every(isInForce), world.nowMs + 20_000))
      throw new Error(`${name} is not set`);
  }

  /** Sends `count` writes at once, without a deadline, and waits for the answers. */
  write(count: number): readonly BareReply[] {
    const replies: BareReply[] = [];
    const client = this.session.to('n1');
    for (let index = 0; index < count; index++) {
      client.set(`k${index}`, 'v', LEVEL.quorum, (reply) => replies.push(reply), 0);
    }
    if (!this.world.runUntil(() => replies.length === count, this.world.nowMs + 20_000)) throw new Error('no answer');
    return replies;
  }
}

test('a cluster-wide limits.max_inflight applies to every connection at once', (t) => {
  const stage = new Stage(1);
  const refusals = (): number => stage.write(5).filter(({ error }) => error?.code === 'overloaded').length;
  t.is(refusals(), 0);
  stage.agree('limits.max_inflight', '2');
  t.is(refusals(), 3);
  stage.agree('limits.max_inflight', undefined);
  t.is(refusals(), 0);
});

test('a cluster-wide limits.request_timeout applies to requests without a deadline', (t) => {
  const stage = new Stage(2);
  const takenMs = (): number => {
    const { world } = stage;
    for (const name of ['n2', 'n3']) world.cut('n1', name);
    const sinceMs = world.nowMs;
    t.is(stage.write(1)[0]?.error?.code, 'timeout');
    const passedMs = world.nowMs - sinceMs;
    world.heal();
    stage.cluster.awaitReady(INITIAL_MEMBERS);
    return passedMs;
  };
  stage.agree('limits.request_timeout', '300ms');
  const soonMs = takenMs();
  t.true(soonMs >= 300 && soonMs < 400, `${soonMs} ms`);
});

test('a cluster-wide limits.max_connections refuses clients, but not the nodes that can change it', (t) => {
  const stage = new Stage(3);
  const { world, cluster } = stage;
  stage.write(1);
  stage.agree('limits.max_connections', '1');
  const ports = world.createPorts('other client');
  const enters = (): BareClient => {
    const client = new BareClient(ports, { host: 'n1', port: SIM_PORT });
    world.runUntil(() => client.ready || client.closed, world.nowMs + 5000);
    return client;
  };
  t.like(enters().refused, { code: 'overloaded', outcome: 'not-applied' });
  // Members can still reconnect, so the next epoch can be decided.
  for (const name of ['n2', 'n3']) world.reset('n1', name);
  cluster.awaitReady(INITIAL_MEMBERS);
  stage.agree('limits.max_connections', '2');
  t.true(enters().ready);
});

test('cluster-wide log.sample and log.slow select the operations to trace and log', (t) => {
  const stage = new Stage(5);
  const { cluster } = stage;
  /** Counts the logged client operations. Ignores the replicas' lines, which may come at any time. */
  const logged = (): number => {
    const lines = INITIAL_MEMBERS.flatMap((name) => cluster.ports(name).telemetry.lines);
    return lines.filter(({ event, fields }) => event === 'slow-operation' && fields.path !== 'replica').length;
  };
  stage.write(5);
  t.is(logged(), 0);
  stage.agree('log.sample', '1');
  stage.write(5);
  t.is(logged(), 0, 'none took 100 ms');
  stage.agree('log.slow', '1ms');
  stage.write(5);
  t.is(logged(), 5);
  stage.agree('log.sample', undefined);
  stage.write(5);
  t.is(logged(), 5);
});

test('transfer.rate limits incoming transfers, and can be changed during one', (t) => {
  const stage = new Stage(4);
  const { world, cluster, session } = stage;
  const value = 'x'.repeat(16 * 1024);
  for (let key = 0; key < 100; key++) t.is(session.set('n1', `key-${key}`, value).error, undefined);
  stage.agree('transfer.rate', '64KiB');
  cluster.start(['n4']);
  const taken = (): number => cluster.ports('n4').telemetry.metric('transfer_bytes_total') ?? 0;
  t.true(world.runUntil(() => taken() > 0, world.nowMs + 20_000));
  const [sinceMs, before] = [world.nowMs, taken()];
  world.run(sinceMs + 8000);
  const perSecond = (taken() - before) / 8;
  // A page may overdraw the rate limit, and the next one then waits longer.
  t.true(perSecond > 16 * 1024 && perSecond < 100 * 1024, `${perSecond} bytes a second`);
  t.not(cluster.node('n1').topology?.pending, undefined);
  stage.agree('transfer.rate', '0');
  const isDone = (): boolean => cluster.node('n4').notReadyReason() === undefined;
  t.true(world.runUntil(isDone, world.nowMs + 5000), 'the rest comes at once');
});

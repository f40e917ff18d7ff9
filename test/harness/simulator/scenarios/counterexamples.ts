import { deepStrictEqual, ok } from 'node:assert/strict';
import { Namespace, type WireTopology } from '@memdb/protocol';
import { LEVEL } from '../actors/bare-client.js';
import { errorText } from '../checks/broken-promise.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { type Pending, SerialStage } from '../world/serial-stage.js';
import { SimReconfiguration } from '../world/sim-reconfiguration.js';
import { SimSession } from '../world/sim-session.js';
import { SimWorld } from '../world/sim-world.js';
import { IncidentRun } from './incident-run.js';

/** Longer than a message and a sync take, and shorter than a node waits for a silent peer. */
const MOMENT_MS = 40;
const FAR_AHEAD = 1000;
const SLOW_SYNC_MS = 400;

/**
 * Each needs an order of messages that random faults hardly ever give, and ends in a wrong answer if one rule of
 * docs/design/serial-keys.md is broken. The seed varies latencies, disks and placement.
 */
const COUNTEREXAMPLES: Readonly<Record<string, (seed: number) => void>> = {
  'a plain write that an opening has replaced is not applied again': (seed) => {
    const stage = new SerialStage(seed);
    const [a, b, c] = stage.replicas;
    stage.world.cut(a, c);
    stage.world.cut(b, a, { oneWay: true });
    const plain = stage.set(a, 'plain');
    stage.wait(MOMENT_MS);
    stage.swap(b, 'plain', 'swapped');
    stage.world.heal(a, c);
    stage.replyTo(plain);
    deepStrictEqual(stage.read(c).value, 'swapped');
  },

  'a decided opening outranks the absence that a joining replica reports': (seed) => {
    const stage = new SerialStage(seed);
    const [a, b, c] = stage.replicas;
    stage.swap(a, undefined, 'lock');
    const change = new SimReconfiguration(stage.cluster);
    for (const name of stage.replicas) change.transfers(name).onRequest = () => {};
    change.begin(a, [change.joinOf('n4'), change.leaveOf(c)], stage.cluster.names);
    stage.cluster.awaitReady([a, b, c]);
    stage.until('n4 is connected', () => stage.isConnected(a, 'n4'));
    stage.isolate(b);
    deepStrictEqual(stage.read(a).value, 'lock');
  },

  'a read makes an opening firm that only a majority holds': (seed) => {
    const stage = new SerialStage(seed);
    const [a, b, c] = stage.replicas;
    stage.isolate(c);
    // The rival opening gets the higher ballot.
    stage.session.to(c).observe(stage.session.to(a).counter + FAR_AHEAD);
    stage.session.get(c, 'other', LEVEL.one);
    stage.wait(MOMENT_MS);
    stage.cas(c, undefined, 'rival', MOMENT_MS);
    stage.world.cut(b, a, { oneWay: true });
    stage.cas(a, undefined, 'first');
    stage.wait(MOMENT_MS);
    stage.restart(a);
    stage.world.heal(a, b);
    stage.until('two replicas are connected', () => stage.isConnected(a, b) && stage.isConnected(b, a));
    stage.wait(MOMENT_MS);
    const seen = stage.read(b).value;
    stage.isolate(a);
    stage.world.heal(b, c);
    deepStrictEqual(stage.read(c).value, seen);
  },

  'anti-entropy does not copy an opening over a newer plain write': (seed) => {
    const stage = new SerialStage(seed, { hasAntiEntropy: true });
    openAloneBeforePlainWrite(stage);
    stage.world.heal();
    stage.wait(10_000);
    deepStrictEqual(stage.read(stage.replicas[1]).value, 'plain');
  },

  'a proposer does not go on in a ballot that it has given up': (seed) => {
    const stage = new SerialStage(seed);
    openAloneBeforePlainWrite(stage);
    stage.world.heal();
    stage.wait(MOMENT_MS);
    stage.swap(stage.replicas[0], 'plain', 'swapped');
  },

  'a proposer does not go on in a ballot after a restart': (seed) => {
    const stage = new SerialStage(seed);
    openAloneBeforePlainWrite(stage);
    stage.restart(stage.replicas[0]);
    stage.world.heal();
    stage.cluster.awaitReady(stage.replicas);
    stage.swap(stage.replicas[0], 'plain', 'swapped');
  },

  'a round does not adopt a deletion that another replica has purged': (seed) => {
    const stage = new SerialStage(seed);
    const [a, b, c] = stage.replicas;
    setAndDelete(stage, a);
    // This replica has no space to log the purge watermark.
    stage.store(c).partitionVersions.purge = () => undefined;
    ok(stage.purgeFor(200), 'the deletion is purged');
    stage.stall(a, c);
    deepStrictEqual(stage.replyTo(stage.set(a, 'plain')).error, undefined);
    stage.isolate(a);
    stage.wait(5000);
    deepStrictEqual(stage.read(b).value, 'plain');
  },

  'a replica that has missed a purge gets the plain write that follows it': (seed) => {
    const stage = new SerialStage(seed, { hasAntiEntropy: true });
    const [a, , c] = stage.replicas;
    setAndDelete(stage, a);
    stage.store(c).partitionVersions.purge = () => undefined;
    ok(stage.purgeFor(200), 'the deletion is purged');
    const resume = stage.stall(a, c);
    deepStrictEqual(stage.replyTo(stage.set(a, 'plain')).error, undefined);
    resume();
    stage.restart(c);
    stage.allowSettling(c);
    stage.until('the replica has the write', () => Buffer.from(stage.stateAt(c).value).toString() === 'plain');
  },

  'a deletion stays while a plain write that it replaced gathers its quorum': (seed) => {
    const stage = new SerialStage(seed, { purgeAgeMs: 400 });
    const [a, b, c] = stage.replicas;
    const [toA, toB] = [stage.stall(b, a), stage.stall(a, b), stage.stall(a, c)];
    stage.swap(b, undefined, undefined);
    // Its reply carries the replica's Lamport counter, and so does the next request.
    stage.session.to(a).observe(stage.session.to(b).counter + 10);
    stage.session.get(a, 'other');
    stage.wait(300);
    stage.session.to(a).observe(stage.session.to(a).counter + FAR_AHEAD);
    const plain = stage.set(a, 'plain');
    stage.wait(MOMENT_MS);
    toA();
    stage.purgeFor(250);
    toB();
    deepStrictEqual(stage.replyTo(plain).error, undefined);
    const holders = stage.replicas.filter((name) => Buffer.from(stage.stateAt(name).value).toString() === 'plain');
    ok(holders.length >= 2, `an acknowledged write is held by ${holders.join(', ')} alone`);
  },

  'nothing is purged while a replica may take records from the former run of a restarted peer': (seed) => {
    const stage = new SerialStage(seed);
    const [a, b, c] = stage.replicas;
    setAndDelete(stage, a);
    stage.world.cut(b, c);
    stage.restart(c, { machineDown: true });
    stage.world.reset(a, c);
    stage.until('the first replica has heard of the restart', () => stage.isConnected(a, c) && stage.isConnected(c, a));
    // A survey needs a lease for the restarted node's Lamport counter. Gossip would spread the news while nodes get one.
    for (const name of stage.replicas) Object.assign(stage.cluster.node(name).lamport ?? {}, { hasStamps: () => true });
    // The second replica answers a survey before it learns of the restart, and the restarted one after that.
    stage.world.cut(a, c, { oneWay: true });
    stage.purgeFor(MOMENT_MS);
    stage.world.heal(b, c);
    stage.world.reset(b, c);
    stage.until('the restarted node reaches its peer', () => stage.isConnected(c, b));
    stage.world.heal();
    stage.wait(MOMENT_MS);
    deepStrictEqual(stage.store(a).partitionVersions.watermarkOf(0).counter, 0);
    stage.cluster.awaitReady(stage.replicas);
    ok(stage.purgeFor(2000), 'the deletion is purged in the end');
  },

  'the first replica purges a deletion only once it has that on disk': (seed) => {
    const stage = new SerialStage(seed);
    deleteBesideSlowFirstReplica(stage);
    ok(!stage.purgeFor(SLOW_SYNC_MS / 2), 'nothing is purged before the sync');
    ok(stage.purgeFor(4 * SLOW_SYNC_MS), 'the deletion is purged in the end');
  },

  'a purge that waits for the disk of the first replica ends with its epoch': (seed) => {
    const stage = new SerialStage(seed);
    const [a] = stage.replicas;
    deleteBesideSlowFirstReplica(stage);
    stage.purgeFor(MOMENT_MS);
    // As when the record of the next epoch was logged before the survey.
    stage.replication(a).purger.onEpoch(stage.cluster.topology as WireTopology);
    stage.wait(4 * SLOW_SYNC_MS);
    deepStrictEqual(stage.store(a).partitionVersions.watermarkOf(0).counter, 0);
  },

  'the purge watermark does not pass a plain value that stands under promises': (seed) => {
    const stage = new SerialStage(seed);
    const [a, b, c] = stage.replicas;
    const { hash, bytes } = stage.key;
    stage.stall(a, c);
    const { counter } = stage.replyTo(stage.set(a, 'plain'));
    // The state left by a proposer that dies after Prepare.
    const ballot = { counter: counter + 1, node: stage.cluster.node(b).number, generation: 0 };
    for (const name of [a, b])
      stage.replication(name).serial.acceptor.prepare(Namespace.key, hash, bytes, ballot, () => {});
    stage.session.to(b).observe(ballot.counter);
    stage.session.delete(b, 'other');
    stage.purgeFor(500);
    stage.isolate(a);
    stage.wait(5000);
    deepStrictEqual(stage.read(c).value, 'plain');
  },

  'a quorum read does not count a replica that has promised since it answered': (seed) => {
    const stage = new SerialStage(seed);
    const [a, b, c] = stage.replicas;
    const { key, hash, bytes } = stage.key;
    const { counter } = stage.replyTo(stage.set(a, 'old'));
    stage.wait(MOMENT_MS);
    const releases = [stage.stall(a, b), stage.stall(a, c)];
    stage.set(a, 'new');
    stage.wait(MOMENT_MS);
    for (const name of [b, c]) stage.world.network.link(a, name).detour(MOMENT_MS);
    const read: Pending = { reply: undefined };
    // On the connection of the write, the read would wait for it.
    new SimSession(stage.cluster, 'reader').to(a).get(key, LEVEL.quorum, (reply) => Object.assign(read, { reply }));
    // A Prepare arrives between the read and its repair.
    stage.wait(1.5 * MOMENT_MS);
    const ballot = { counter: counter + FAR_AHEAD, node: stage.cluster.node(c).number, generation: 0 };
    for (const name of [b, c])
      stage.replication(name).serial.acceptor.prepare(Namespace.key, hash, bytes, ballot, () => {});
    for (const release of releases) release();
    const { value, error } = stage.replyTo(read);
    deepStrictEqual(error, undefined);
    stage.isolate(a);
    ok(value === 'old' || stage.read(b).value === value, `${value} was read, and then an older value`);
  },

  'the absence of a purged key has a stamp above its last version': (seed) => {
    const stage = new SerialStage(seed);
    const [a] = stage.replicas;
    const deleted = setAndDelete(stage, a);
    ok(stage.purgeFor(200), 'the deletion is purged');
    // Only a repeat leaves a state when it fails.
    stage.replyTo(stage.cas(a, 'something else', 'never', undefined, true));
    ok(stage.read(a).counter >= deleted, 'the stamp does not go back');
  },
};

/** Returns the Lamport counter of the deletion, which every replica holds. */
function setAndDelete(stage: SerialStage, name: string): number {
  stage.swap(name, undefined, 'lock');
  const { counter } = stage.swap(name, 'lock', undefined);
  stage.wait(MOMENT_MS);
  return counter;
}

/** Leaves the first replica with a deletion that it is still syncing, and the others with that on disk. */
function deleteBesideSlowFirstReplica(stage: SerialStage): void {
  const [a, b] = stage.replicas;
  stage.swap(b, undefined, 'lock');
  stage.wait(MOMENT_MS);
  Object.assign(stage.world.disk(a).behaviour, { syncMsMin: SLOW_SYNC_MS, syncMsMax: SLOW_SYNC_MS });
  stage.swap(b, 'lock', undefined);
  stage.wait(MOMENT_MS);
}

/** Leaves the first replica with an opening that no other replica accepts and no round completes. */
function openAloneBeforePlainWrite(stage: SerialStage): void {
  const [a, b] = stage.replicas;
  stage.isolate(a);
  const lone = stage.cas(a, undefined, 'lone', MOMENT_MS);
  deepStrictEqual(stage.replyTo(stage.set(b, 'plain')).error, undefined);
  stage.replyTo(lone);
}

/**
 * Stages the counterexamples to the rules for purges and openings (first proposals without Prepare), each on its own
 * cluster.
 */
export function simulateCounterexamples(options: SimulateOptions): RunReport {
  return new Run(options.seed).report(options, 'counterexamples', Object.keys(COUNTEREXAMPLES).length);
}

class Run extends IncidentRun<SimWorld> {
  constructor(seed: number) {
    super(new SimWorld(seed), 'counterexamples');
  }

  protected execute(): void {
    for (const [rule, stage] of Object.entries(COUNTEREXAMPLES)) {
      this.begin(rule);
      try {
        stage(this.random.below(2 ** 31));
      } catch (error) {
        this.fail(`${rule}: ${errorText(error)}`);
      }
    }
  }
}

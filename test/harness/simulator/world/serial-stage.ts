import { clientOperationId, Namespace, Opcode, type SerialState } from '@memdb/protocol';
import type { PurgeTiming } from '../../../../src/model/limits.js';
import type { ReplicationComponents } from '../../../../src/server/replication-components.js';
import type { Store } from '../../../../src/storage/store.js';
import { type BareReply, LEVEL } from '../actors/bare-client.js';
import { type HashedKey, keyWithReplicas } from '../checks/hashed-key.js';
import { SimCluster } from './sim-cluster.js';
import { SimSession } from './sim-session.js';
import { type SimCrashOptions, SimWorld } from './sim-world.js';

/** A request whose reply may come later. */
export interface Pending {
  reply: BareReply | undefined;
}

interface StageOptions {
  readonly hasAntiEntropy?: boolean;
  /** See `PurgeTiming.ageMs`. */
  readonly purgeAgeMs?: number;
}

const WAIT_MS = 20_000;
const PURGE_INTERVAL_MS = 20;

/**
 * Three replicas of one key, for a test that decides which message arrives where. Nothing is purged or settled unless
 * the test asks for it, and anti-entropy is off, since each of them would heal the state that it builds.
 */
export class SerialStage {
  readonly world: SimWorld;
  readonly cluster: SimCluster;
  readonly session: SimSession;
  readonly key: HashedKey;
  /** In the order of preference. The node `n4` runs too, and waits to be admitted. */
  readonly replicas: readonly [string, string, string];
  readonly #pace: { -readonly [Field in keyof PurgeTiming]: number };
  readonly #hasAntiEntropy: boolean;
  #lastSession = 0;

  constructor(seed: number, { hasAntiEntropy = false, purgeAgeMs = 0 }: StageOptions = {}) {
    const never = Number.POSITIVE_INFINITY;
    const initialMembers = ['n1', 'n2', 'n3'];
    this.#hasAntiEntropy = hasAntiEntropy;
    this.#pace = {
      tickMs: 10,
      intervalMs: never,
      intervalShortMs: never,
      ageMs: purgeAgeMs,
      remembersMs: 0,
      remembersShortMs: 0,
    };
    this.world = new SimWorld(seed);
    this.cluster = new SimCluster(this.world, { nodes: 4, initialMembers: 3, partitions: 1, purgePace: this.#pace });
    this.cluster.start(initialMembers);
    this.cluster.awaitReady(initialMembers);
    for (const name of initialMembers) this.#quieten(name);
    this.cluster.start(['n4']);
    this.key = keyWithReplicas(this.cluster, () => true);
    const preference = this.replication('n1').sets.preference(0);
    this.replicas = Array.from(preference, (member) => this.cluster.nameOf(member)) as [string, string, string];
    this.session = new SimSession(this.cluster);
    // The first write of a node extends the lease of its Lamport clock.
    for (const name of initialMembers) this.session.set(name, 'other', '');
    this.wait(100);
  }

  replication(name: string): ReplicationComponents {
    return this.cluster.node(name).replication as ReplicationComponents;
  }

  store(name: string): Store {
    return this.cluster.node(name).store as Store;
  }

  stateAt(name: string): SerialState {
    const { hash, view, bytes } = this.key;
    return this.store(name).serial.read(Namespace.key, hash, view, 0, bytes.length);
  }

  isConnected(from: string, to: string): boolean {
    return this.replication(from).streams[this.cluster.node(to).number]?.state === 'live';
  }

  wait(ms: number): void {
    this.world.run(this.world.nowMs + ms);
  }

  /** Runs the world until `holds` is true. Throws on timeout. */
  until(what: string, holds: () => boolean): void {
    if (!this.world.runUntil(holds, this.world.nowMs + WAIT_MS)) throw new Error(`waited in vain until ${what}`);
  }

  replyTo(pending: Pending): BareReply {
    this.until('the reply came', () => pending.reply !== undefined);
    return pending.reply as BareReply;
  }

  /** Begins a plain write. */
  set(name: string, value: string): Pending {
    const pending: Pending = { reply: undefined };
    this.session.to(name).set(this.key.key, value, LEVEL.quorum, (reply) => Object.assign(pending, { reply }), WAIT_MS);
    return pending;
  }

  /** Begins a `cas`; undefined stands for no value. */
  cas(
    name: string,
    expected: string | undefined,
    value: string | undefined,
    timeoutMs: number = WAIT_MS,
    isRepeated = false,
  ): Pending {
    const pending: Pending = { reply: undefined };
    const client = this.session.to(name);
    const id = clientOperationId(++client.counter, ++this.#lastSession, 2);
    const values = { expected: bytesOf(expected), value: bytesOf(value) };
    const request = { namespace: Namespace.key, key: this.key.bytes, ttlMs: 0, isRepeated, id, ...values };
    client.serial(Opcode.cas, request, (reply) => Object.assign(pending, { reply }), timeoutMs);
    return pending;
  }

  /** A `cas` that the test needs to succeed. */
  swap(name: string, expected: string | undefined, value: string | undefined): BareReply {
    const reply = this.replyTo(this.cas(name, expected, value));
    if (reply.cas?.applied !== true) throw new Error(`the cas from ${expected} to ${value} fails at ${name}`);
    return reply;
  }

  /** A serial read, repeated until a quorum answers. */
  read(name: string): BareReply {
    const untilMs = this.world.nowMs + WAIT_MS;
    for (;;) {
      const reply = this.session.get(name, this.key.key, LEVEL.serial);
      if (reply.error === undefined) return reply;
      if (this.world.nowMs > untilMs) throw reply.error;
      this.wait(100);
    }
  }

  /** Cuts every link of a node. */
  isolate(name: string): void {
    for (const other of this.cluster.names) if (other !== name) this.world.cut(name, other);
  }

  /** Holds back the records of a stream while all other frames pass. Returns a function that releases them. */
  stall(from: string, to: string): () => void {
    const stream = this.replication(from).streams[this.cluster.node(to).number];
    if (stream === undefined) throw new Error(`${from} has no stream to ${to}`);
    stream.flush = () => {};
    return () => Reflect.deleteProperty(stream, 'flush');
  }

  /** The node forgets its rounds, and keeps what it has synced. Its links stay as they are. */
  restart(name: string, crash?: SimCrashOptions): void {
    this.cluster.crash(name, crash);
    this.cluster.start([name]);
    this.until(`${name} is a member again`, () => this.cluster.node(name).replication !== undefined);
    this.#quieten(name);
    this.cluster.node(name).lamport?.extendLease();
  }

  /** Lets the replicas purge for this long. Returns whether the first one raised its purge watermark. */
  purgeFor(ms: number): boolean {
    const watermark = (): number => this.store(this.replicas[0]).partitionVersions.watermarkOf(0).counter;
    const before = watermark();
    this.#pace.intervalMs = PURGE_INTERVAL_MS;
    this.wait(ms);
    this.#pace.intervalMs = Number.POSITIVE_INFINITY;
    return watermark() > before;
  }

  /** Lets a replica settle the keys on which it lags. */
  allowSettling(name: string): void {
    Reflect.deleteProperty(this.store(name).lagging, 'all');
  }

  #quieten(name: string): void {
    const { antiEntropy } = this.replication(name);
    this.cluster.node(name).reconfigurer?.stop();
    this.store(name).lagging.all = () => [];
    if (this.#hasAntiEntropy) return;
    antiEntropy.stop();
    antiEntropy.onUp = () => {};
  }
}

function bytesOf(text: string | undefined): Uint8Array | undefined {
  return text === undefined ? undefined : Buffer.from(text);
}

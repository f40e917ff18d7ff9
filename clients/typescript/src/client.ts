/// <reference lib="esnext.disposable" preserve="true" />
import {
  type CasReply,
  type ChangeReply,
  decodeCasReply,
  decodeChangeReply,
  type KeyChange,
  type MemDbError,
  Opcode,
  type ResolveReply,
  Role,
  type ScanPlace,
  type ScanReply,
  type SerialState,
  type WireStamp,
} from '@memdb/protocol';
import { Admin } from './calls/admin.js';
import { prefixOf, problemOf, repliesOf } from './calls/arguments.js';
import { Calls } from './calls/calls.js';
import { type Change, type ChangeResult, changeAsk, readChange, wireChangeAsk } from './calls/change.js';
import { Counter } from './calls/counter.js';
import { explain, type KeyExplanation } from './calls/explain.js';
import { KeyScan, SCAN_START } from './calls/key-scan.js';
import { KeyWatch } from './calls/key-watch.js';
import { NodeSnapshot } from './calls/node-snapshot.js';
import {
  addAsk,
  bytesOf,
  parseOperation,
  readAdded,
  resolveRequest,
  type Settlement,
  settlementOf,
} from './calls/serial-operation.js';
import { checkTtlMs, secretOf, seedsOf, settingsOf } from './calls/settings.js';
import { type ClientEvents, Connections } from './cluster/connections.js';
import { Events } from './cluster/events.js';
import type { TopologyDescription } from './cluster/topology.js';
import type { Link, LinkContext } from './connection/link.js';
import { Patience } from './connection/patience.js';
import { Session } from './connection/session.js';
import { Dispatcher } from './dispatch/dispatcher.js';
import { type ClientStatistics, createStatistics, type Statistics } from './dispatch/statistics.js';
import type {
  CasOptions,
  ConnectOptions,
  Key,
  KeysOptions,
  OperationOptions,
  QuorumGetOptions,
  ReadOptions,
  SetOptions,
  Value,
  WatchOptions,
  WriteOptions,
} from './options.js';
import type { ClientPorts, Timer } from './ports.js';
import type { ManyResult } from './request/batch.js';
import { closedError, connectFailedError, isLasting } from './request/failures.js';
import { KeyScratch } from './request/key-scratch.js';
import { Form } from './request/operation.js';
import { inspectRequest, readNothing, scanRequest } from './request/prepared-request.js';
import type { QuorumGetResult, Version } from './request/quorum-result.js';
import { readText } from './request/text.js';

/** What `compareAndSet` found and did. */
export interface CompareAndSetResult {
  readonly applied: boolean;
  /** What the key held instead of what was expected; undefined when it had no value, and when `next` was set. */
  readonly actual: string | undefined;
  /** The same as bytes, for values that are no text. */
  readonly actualBytes: Uint8Array | undefined;
  /** The stamp of the version that the key has now. */
  readonly stamp: WireStamp;
}

export interface CreateClientOptions extends ConnectOptions {
  readonly ports: ClientPorts;
}

/** A client whose clock, timers, random source and transport are given in `ports`. Programs use `connect`. */
export function createClient(options: CreateClientOptions): Client {
  return new Client(options);
}

/**
 * A cluster, as a program sees it. Made by `connect`. All methods may be called at any time and any number of times
 * without waiting; what is called in one turn of the event loop leaves in one write per node.
 *
 * Failures are `MemDbError`s whose `outcome` says what became of the operation. Retries happen inside the time limit
 * and only where they are safe: a plain write that was sent is sent again only if it was answered `not-applied`. A serial
 * operation may be sent several times under one id, and has its effect once.
 */
export class Client {
  /** What this client has seen; `session.token` carries it to another process. */
  readonly session: Session;
  /** Requests of operators to nodes and to the cluster. */
  readonly admin: Admin = new Admin(
    (request, options) => this.#calls.prepared(request, options),
    () => this.topology,
  );
  readonly #ports: ClientPorts;
  readonly #statistics: Statistics = createStatistics();
  readonly #events: Events<ClientEvents> = new Events();
  readonly #dispatcher: Dispatcher;
  readonly #connections: Connections;
  readonly #calls: Calls;
  readonly #ready: Promise<void>;
  #connectTimer: Timer | undefined = undefined;
  #whenOpened: (error: MemDbError | undefined) => void = noop;
  #closing: Promise<void> | undefined = undefined;
  #whenAllClosed: (() => void) | undefined = undefined;
  readonly #links: Set<Link> = new Set();

  constructor(options: CreateClientOptions) {
    const settings = settingsOf(options);
    const { ports } = options;
    this.#ports = ports;
    this.session = new Session(settings.token);
    const scratch = new KeyScratch();
    const onStaleTopology = (link: Link): void => this.#connections.refresh(link);
    this.#dispatcher = new Dispatcher({
      ports,
      settings,
      scratch,
      statistics: this.#statistics,
      onStaleTopology,
      unreachableReason: () => this.#connections.unreachableReason,
    });
    this.#calls = new Calls({
      dispatcher: this.#dispatcher,
      statistics: this.#statistics,
      settings,
      session: this.session,
      ports,
    });
    const identity = new Uint8Array(16);
    ports.random.fill(identity);
    const context: LinkContext = {
      ports,
      settings,
      credentials: {
        role: Role[options.role ?? 'client'],
        keyId: options.key.id,
        secret: secretOf(options),
        identity,
        clusterId: undefined,
      },
      session: this.session,
      scratch,
      dispatcher: this.#dispatcher,
      patience: new Patience(),
      links: this.#links,
      onAllClosed: () => this.#whenAllClosed?.(),
      onStaleTopology,
    };
    const seeds = seedsOf(options);
    this.#connections = new Connections(context, this.#dispatcher, seeds, this.#statistics, this.#events, (error) =>
      this.#opened(error),
    );
    this.#ready = new Promise((resolve, reject) => {
      this.#whenOpened = (error): void => (error === undefined ? resolve() : reject(error));
    });
    // A program need not wait for it.
    this.#ready.catch(noop);
    this.#connectTimer = ports.timers.start(settings.connectTimeoutMs, () => {
      const { lastError } = this.#connections;
      // A refusal tells more than a seed that did not answer.
      this.#opened(isLasting(lastError) ? lastError : connectFailedError(settings.connectTimeoutMs, seeds, lastError));
    });
    this.#connections.start();
  }

  /**
   * Resolves once a node answered and the topology is known. Rejects with `unavailable` if that takes longer than
   * `connectTimeoutMs`, and with the reason, such as `authentication-failed`, if every seed that answers refuses the client.
   * The client is closed then. Operations may be called before that: they wait.
   */
  ready(): Promise<void> {
    return this.#ready;
  }

  /**
   * The value of `key` as text, or undefined when it is absent. Bytes that are not UTF-8 come as U+FFFD: use
   * `getBytes` for those.
   *
   * @example const name = await db.get('user:1');
   */
  get(key: Key, options?: ReadOptions): Promise<string | undefined> {
    return this.#calls.onKey(Opcode.get, Form.text, key, '', options);
  }

  /** The value of `key` in memory of the caller's own, or undefined when it is absent. */
  getBytes(key: Key, options?: ReadOptions): Promise<Uint8Array | undefined> {
    return this.#calls.onKey(Opcode.get, Form.bytes, key, '', options);
  }

  /**
   * What `key` holds, with the stamp of that version and when it expires.
   *
   * @example const { value, expiresAt } = await db.getVersion('session:9');
   */
  getVersion(key: Key, options?: ReadOptions): Promise<Version> {
    return this.#calls.onKey(Opcode.get, Form.version, key, '', options);
  }

  /**
   * Stores `value` under `key`. Bytes must not be changed before the promise settles. An error with outcome
   * `unknown` means that the value may have been stored, or may yet be.
   *
   * @example await db.set('user:1', 'Ada', { consistency: 'all' });
   * @example await db.set('session:9', token, { ttlMs: 30 * 60_000 });
   */
  set(key: Key, value: Value, options?: SetOptions): Promise<void> {
    if (this.#calls.isSerial(options)) {
      return this.#calls.onSerialKey(Opcode.set, key, { next: value }, options, readNothing).then(noop);
    }
    return this.#calls.onKey(Opcode.set, Form.nothing, key, value, options, options?.ttlMs);
  }

  /** Deletes `key`; deleting what is absent is no error. */
  delete(key: Key, options?: WriteOptions): Promise<void> {
    if (this.#calls.isSerial(options)) {
      return this.#calls.onSerialKey(Opcode.delete, key, { next: undefined }, options, readNothing).then(noop);
    }
    return this.#calls.onKey(Opcode.delete, Form.nothing, key, '', options);
  }

  /** Whether `key` has a value. */
  contains(key: Key, options?: ReadOptions): Promise<boolean> {
    return this.#calls.onKey(Opcode.contains, Form.presence, key, '', options);
  }

  /**
   * Sets `key` to `next` if its value is `expected` now; `expected` undefined: if it has none. True when it did, false
   * when the comparison failed, which is no error. Linearizable. The key is a serial key from then on.
   *
   * @example while (!(await db.cas('lock', undefined, 'mine'))) await delay();
   */
  async cas(key: Key, expected: Value | undefined, next: Value | undefined, options?: CasOptions): Promise<boolean> {
    return (await this.compareAndSet(key, { expected, next }, options)).applied;
  }

  /**
   * As `cas`, and tells what the key held instead, and the stamp of the version that the key has now: stamps of one key
   * only grow, so that of a lock's holder serves as a fencing token. `next` undefined deletes the key.
   *
   * @example const { applied, actual, stamp } = await db.compareAndSet('lock', { expected: 'free', next: 'held' });
   */
  async compareAndSet(
    key: Key,
    { expected, next }: { readonly expected?: Value | undefined; readonly next?: Value | undefined },
    options?: CasOptions,
  ): Promise<CompareAndSetResult> {
    const {
      applied,
      actual: actualBytes,
      stamp,
    } = await this.#calls.onSerialKey<CasReply>(Opcode.cas, key, { expected, next }, options, decodeCasReply);
    const actual = actualBytes === undefined ? undefined : readText(actualBytes, 0, actualBytes.length);
    return { applied, actual, actualBytes, stamp };
  }

  /**
   * Changes `key` in one step, if a condition holds, and tells what it held before. Linearizable, and made once however often it
   * had to be sent. The key is a serial key from then on. When the answer is lost, and others have changed the key since, the
   * error is `operation-forgotten`, and `resolve` says that the change was made.
   *
   * @example const { applied } = await db.change('lock', { if: 'absent', then: { set: 'me' }, expiry: { ttlMs: 30_000 } });
   * @example const { sum } = await db.change('visits', { then: { add: 1 } });
   * @example const { before } = await db.change('job', { then: 'delete' });
   */
  async change(key: Key, change: Change, options?: OperationOptions): Promise<ChangeResult> {
    return this.#calls.serial(changeAsk(key, change), options, readChange(change));
  }

  /**
   * As `change`, in the terms of the protocol: for servers that speak another one to their clients. `ttlMs` stands in place of
   * the deadline that `change` names, and counts by the clocks of the nodes.
   */
  async relayChange(key: Key, change: KeyChange, options?: CasOptions): Promise<ChangeReply> {
    const ttlMs = options?.ttlMs === undefined ? 0 : checkTtlMs(options.ttlMs);
    return this.#calls.serial(wireChangeAsk(key, change, ttlMs), options, decodeChangeReply);
  }

  /**
   * What became of a serial operation whose outcome was unknown; `operationId` is that of the error. `not-applied` is
   * final: no late copy of it has an effect any more. `unknown`: nobody knows any more. Of the last
   * half minute a key remembers 63 writes, up to 1023 while many write it or a node was just lost; of older ones the last 8, and
   * none once it was deleted or has expired: ask within 30 seconds.
   *
   * @example if ((await db.resolve(error.operationId)) === 'not-applied') await again();
   */
  async resolve(operationId: string, options?: OperationOptions): Promise<Settlement> {
    const request = resolveRequest(parseOperation(operationId));
    return settlementOf((await this.#calls.prepared(request, options)) as ResolveReply);
  }

  /**
   * Asks the replicas of `key` and tells what each of them answered, and which version is the newest. Fails with
   * `unavailable` or `timeout` when fewer than `replies` answered.
   *
   * @example const { value, agreed, responses } = await db.quorumGet('user:1', { replies: 'all' });
   */
  async quorumGet(key: Key, options: QuorumGetOptions = {}): Promise<QuorumGetResult> {
    return this.#calls.quorumGet(key, repliesOf(options.replies ?? 'quorum'), options);
  }

  /**
   * Where a key is, which version each of its owners holds, what they promised and accepted of a serial key, and why the
   * newest version wins. Asks all owners, then a majority, then
   * any one; `timeoutMs` is for each of these attempts. Replicas that were behind are repaired.
   *
   * @example console.log((await db.explain('user:1')).why);
   */
  async explain(key: Key, options: OperationOptions = {}): Promise<KeyExplanation> {
    await this.#ready;
    const problem = problemOf(key);
    const { routes } = this.#dispatcher;
    if (problem !== undefined) throw problem;
    if (routes === undefined) throw closedError();
    const body = bytesOf(key);
    return explain(
      routes.placeOf(body),
      (replies) => this.quorumGet(key, { ...options, replies }),
      async (node) => (await this.#calls.prepared(inspectRequest(node, body), options)) as SerialState,
    );
  }

  /**
   * The values of many keys as text: a result or an error for each, in the order of `keys`. Never rejects.
   *
   * @example for (const { key, value, error } of await db.getMany(['a', 'b'])) …
   */
  getMany(keys: Iterable<Key>, options?: ReadOptions): Promise<ManyResult<string | undefined>[]> {
    return this.#calls.many('text', [...keys], [], options);
  }

  /** As `getMany`, with bytes. */
  getManyBytes(keys: Iterable<Key>, options?: ReadOptions): Promise<ManyResult<Uint8Array | undefined>[]> {
    return this.#calls.many('bytes', [...keys], [], options);
  }

  /**
   * Stores many values: a result or an error for each, in the order of `entries`. Never rejects. There is no
   * atomicity, and no order among different keys. `ttlMs` holds for all of them.
   *
   * @example const failed = (await db.setMany([['a', '1'], ['b', '2']])).filter(({ error }) => error);
   */
  setMany(entries: Iterable<readonly [Key, Value]>, options?: SetOptions): Promise<ManyResult<undefined>[]> {
    const keys: Key[] = [];
    const values: Value[] = [];
    for (const [key, value] of entries) {
      keys.push(key);
      values.push(value);
    }
    return this.#calls.many('set', keys, values, options, options?.ttlMs);
  }

  /**
   * The keys that begin with `prefix`, in no particular order. A key that is there throughout comes at least once; one
   * that is written or deleted meanwhile may come or not. Keys that are not UTF-8 come with U+FFFD in them: use
   * `keysBytes`. `timeoutMs` is for each request, one for about 16 KiB of keys; `signal` ends the scan with `aborted`.
   *
   * @example for await (const key of db.keys({ prefix: 'user:' })) console.log(key);
   */
  keys(options?: KeysOptions): KeyScan<string> {
    return this.#scan(Opcode.scan, options, textOf);
  }

  /** As `keys`, with bytes. */
  keysBytes(options?: KeysOptions): KeyScan<Uint8Array> {
    return this.#scan(Opcode.scan, options, (bytes) => bytes);
  }

  /**
   * The names of the counters that begin with `prefix`, as `keys` gives those of keys. A counter comes whatever its value is,
   * once a majority of its replicas knows it. Fails with `not-supported` while a node is of an earlier release.
   *
   * @example for await (const name of db.counters({ prefix: 'hits:' })) console.log(name, await db.counter(name).get());
   */
  counters(options?: KeysOptions): KeyScan<string> {
    return this.#scan(Opcode.counterScan, options, textOf);
  }

  /** As `counters`, with bytes. */
  countersBytes(options?: KeysOptions): KeyScan<Uint8Array> {
    return this.#scan(Opcode.counterScan, options, (bytes) => bytes);
  }

  /**
   * One page of what `keysBytes` lists, about 16 KiB, from `place` on: for servers whose clients come back for the next one.
   * `next` is where that begins; undefined after the last.
   *
   * @example const { keys, next } = await db.keysPage(undefined, { prefix: 'user:' });
   */
  async keysPage(place?: ScanPlace, options?: KeysOptions): Promise<ScanReply> {
    return this.#scanPage(Opcode.scan, place ?? SCAN_START, prefixOf(options?.prefix ?? ''), options);
  }

  /**
   * Tells of every key with `prefix` that changes, with what it holds at quorum then; several changes of a key may come as the
   * last one. It begins with the first `next()`, and ends when its loop is left or the client is closed. Throws MemDbError for
   * options that cannot be.
   *
   * @example for await (const { kind, key, value, token } of db.watch({ prefix: 'config/', from: saved })) …
   */
  watch(options: WatchOptions = {}): KeyWatch {
    const { clock, timers, random } = this.#ports;
    return new KeyWatch({ clock, timers, random, ask: this.#calls.held.bind(this.#calls) }, options);
  }

  /**
   * The counter of that name; asks nothing yet.
   *
   * @example await db.counter('hits').add(1n);
   */
  counter(name: Key): Counter {
    return new Counter(name, this.#calls.level, {
      ask: (request, options) => this.#calls.prepared(request, options),
      addSerially: (named, amount, options) => this.#calls.serial(addAsk(named, amount), options, readAdded),
    });
  }

  /** The value of a counter, merged from a majority of its replicas, whatever the client's default consistency is. */
  async getQuorumCounter(name: Key, options?: OperationOptions): Promise<bigint> {
    return this.counter(name).get({ ...options, consistency: 'quorum' });
  }

  /**
   * The log of one node as it is durable now, to be read piece by piece: what backups are made of. `node` is a number
   * of `topology.nodes`. `timeoutMs` is for each request.
   *
   * @example const snapshot = await db.openSnapshot(1); … await snapshot.close();
   */
  openSnapshot(node: number, options?: OperationOptions): Promise<NodeSnapshot> {
    return NodeSnapshot.open(node, (request) => this.#calls.prepared(request, options));
  }

  /** The nodes and the owners of each partition, as last learned; undefined before `ready()`. */
  get topology(): TopologyDescription | undefined {
    return this.#connections.topology;
  }

  /** Calls `listener` for each event of that name. An `error` without a listener is ignored. */
  on<Name extends keyof ClientEvents>(name: Name, listener: (event: ClientEvents[Name]) => void): this {
    this.#events.on(name, listener);
    return this;
  }

  off<Name extends keyof ClientEvents>(name: Name, listener: (event: ClientEvents[Name]) => void): this {
    this.#events.off(name, listener);
    return this;
  }

  /** Counts since the client was made, and how things stand now: a copy. */
  get stats(): ClientStatistics {
    return {
      ...this.#statistics,
      inProgress: this.#dispatcher.operations.live,
      queued: this.#dispatcher.operations.queued,
      connections: this.#connections.up,
    };
  }

  /**
   * Takes no more operations, waits for those under way (each ends by its time limit), then closes all connections.
   * May be called again; resolves when everything is closed.
   */
  close(): Promise<void> {
    this.#closing ??= new Promise((resolve) => {
      this.#calls.close(() => {
        if (this.#connectTimer !== undefined) this.#ports.timers.stop(this.#connectTimer);
        this.#whenOpened(closedError());
        this.#whenAllClosed = (): void => {
          this.#dispatcher.operations.stop();
          resolve();
        };
        this.#connections.close();
        if (this.#links.size === 0) this.#whenAllClosed();
      });
    });
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #opened(error: MemDbError | undefined): void {
    if (this.#connectTimer !== undefined) this.#ports.timers.stop(this.#connectTimer);
    this.#connectTimer = undefined;
    this.#whenOpened(error);
    if (error !== undefined) void this.close();
  }

  #scan<Read>(opcode: Opcode, options: KeysOptions | undefined, read: (bytes: Uint8Array) => Read): KeyScan<Read> {
    const prefix = prefixOf(options?.prefix ?? '');
    return new KeyScan((place) => this.#scanPage(opcode, place, prefix, options), read);
  }

  async #scanPage(
    opcode: Opcode,
    place: ScanPlace,
    prefix: Uint8Array,
    options: OperationOptions | undefined,
  ): Promise<ScanReply> {
    return (await this.#calls.prepared(scanRequest(opcode, place, prefix), options)) as ScanReply;
  }
}

function textOf(bytes: Uint8Array): string {
  return readText(bytes, 0, bytes.length);
}

function noop(): void {}

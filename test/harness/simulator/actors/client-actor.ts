import type { Client, ConsistencyLevel, MemDbError } from '@memdb/client';
import { resultsOf } from '@memdb/client/tools';
import { ABSENT, contentOf, PRESENT, type SeenStamp, type WriteEvent } from '../checks/history.js';
import type { Actor, WorkloadContext } from '../run/workload.js';
import type { SimRandom } from '../world/sim-random.js';
import { LEVEL } from './bare-client.js';
import { libraryClient } from './connections.js';
import { readScan } from './read-scan.js';

const TIMEOUT_MS = 1000;
/** The most unfinished operations of one program. */
const PENDING_MAX = 16;
/** The program pauses this long after an unknown outcome. */
const REST_MS = 200;
const BATCH_KEYS_MAX = 12;
/** Allowed delay after a timeout. It is small, because no fault affects a client's clock or process. */
const LATE_MS_MAX = 100;
/** Allowed time for `close`, which waits for operations to time out and for sockets to linger. */
const CLOSE_MS_MAX = 10_000;
/** The last one outlasts every run, unless a wrong clock makes it expire. */
const TTLS_MS = [20, 300, 1000, 3000, 150_000];
const READ_LEVELS: readonly ConsistencyLevel[] = ['quorum', 'quorum', 'quorum', 'all', 'one'];
const WRITE_LEVELS: readonly ConsistencyLevel[] = ['quorum', 'quorum', 'quorum', 'quorum', 'all', 'one'];

/** A session token that programs hand on to each other. */
export interface SharedToken {
  counter: number;
}

/** A program that uses the client library as documented, and sometimes restarts with its session token. */
export class ClientActor implements Actor {
  readonly #context: WorkloadContext;
  readonly #name: string;
  readonly #random: SimRandom;
  readonly #token: SharedToken;
  #db: Client;
  #programs = 0;
  #pending = 0;
  #restUntilMs = 0;
  #writeLevels = WRITE_LEVELS;
  #repeats = true;

  constructor(context: WorkloadContext, name: string, token: SharedToken) {
    this.#context = context;
    this.#name = name;
    this.#random = context.world.random.fork(name);
    this.#token = token;
    this.#db = this.#open();
  }

  act(): void {
    if (this.#context.world.nowMs < this.#restUntilMs) return;
    const random = this.#random;
    if (random.chance(0.004)) this.#startAnew();
    const burst = random.chance(0.1) ? 1 + random.below(6) : 1;
    for (let count = 0; count < burst && this.#pending < PENDING_MAX; count++) {
      const { batchShare, scanShare } = this.#context.options;
      if (random.chance(scanShare)) this.#scan();
      else if (random.chance(batchShare)) this.#batch();
      else this.#single();
    }
  }

  unanswered(): string[] {
    return this.#pending === 0 ? [] : [`${this.#name}: ${this.#pending} operations did not end`];
  }

  #open(): Client {
    const { world, cluster } = this.#context;
    const random = this.#random;
    const program = `${this.#name}.${++this.#programs}`;
    // Only a client that never writes at `one` shares its reads among the replicas.
    this.#writeLevels = random.chance(0.5) ? WRITE_LEVELS : WRITE_LEVELS.filter((level) => level !== 'one');
    this.#repeats = random.chance(0.8);
    return libraryClient(cluster, world.createPorts(program, true), {
      key: this.#context.options.tenancy.key,
      timeoutMs: TIMEOUT_MS,
      connectTimeoutMs: 60_000,
      repeatWrites: this.#repeats,
      // With the shortest wait it gives up on living nodes too.
      silentAfterMs: random.pick([6, 60]),
      connectionsPerNode: random.pick([1, 1, 2, 3]),
      token: random.chance(0.5) ? this.#token.counter : String(this.#token.counter),
    });
  }

  /** Starts a new program with this one's token. The old client finishes its operations and closes. */
  #startAnew(): void {
    const old = this.#db;
    const host = `${this.#name}.${this.#programs}`;
    this.#noteToken();
    this.#db = this.#open();
    this.#run(old.close(), () => this.#context.world.stop(host), undefined, CLOSE_MS_MAX);
  }

  #single(): void {
    const random = this.#random;
    const key = this.#context.workload.pickKey(random);
    const dice = random.below(20);
    if (dice < 10 && random.chance(this.#context.options.deleteShare)) this.#delete(key);
    else if (dice < 10) this.#set(key);
    else if (dice < 16) this.#get(key);
    else if (dice < 18) this.#contains(key);
    else this.#quorumGet(key);
  }

  #set(key: string): void {
    const random = this.#random;
    const { workload } = this.#context;
    const consistency = random.pick(this.#writeLevels);
    const { ttlShare } = this.#context.options;
    const ttlMs = random.chance(ttlShare) ? random.pick(TTLS_MS) : 0;
    const write = workload.beginWrite(random, key, true, LEVEL[consistency], this.#name, ttlMs);
    const value = write.value ?? '';
    const token = this.#tokenNow();
    const bytes = random.chance(0.3) ? new TextEncoder().encode(value) : value;
    // After an abort the outcome is unknown, unless the write was never sent.
    const signal = random.chance(0.02) ? this.#abortSoon() : undefined;
    const options = {
      consistency,
      ...this.#timeout(),
      ...(signal === undefined ? {} : { signal }),
      ...(ttlMs === 0 ? {} : { ttlMs }),
    };
    this.#run(this.#db.set(key, bytes, options), ...this.#writeEnds(write, token));
  }

  #delete(key: string): void {
    const random = this.#random;
    const { workload } = this.#context;
    const consistency = random.pick(this.#writeLevels);
    const write = workload.beginWrite(random, key, false, LEVEL[consistency], this.#name);
    const token = this.#tokenNow();
    this.#run(this.#db.delete(key, { consistency, ...this.#timeout() }), ...this.#writeEnds(write, token));
  }

  #get(key: string): void {
    const random = this.#random;
    const { workload } = this.#context;
    const consistency = random.pick(READ_LEVELS);
    const begun = workload.beginRead(key, `${this.#name}: get at ${consistency}`);
    const options = { consistency, ...this.#timeout() };
    const quorum = consistency !== 'one';
    if (random.chance(0.3)) {
      this.#run(
        this.#db.getBytes(key, options),
        (bytes) => {
          const value = bytes === undefined ? undefined : Buffer.from(bytes).toString();
          workload.answerRead(key, begun, quorum, undefined, contentOf(value));
        },
        this.#readFails(key),
      );
      return;
    }
    this.#run(
      this.#db.get(key, options),
      (value) => workload.answerRead(key, begun, quorum, undefined, contentOf(value)),
      this.#readFails(key),
    );
  }

  #contains(key: string): void {
    const { workload } = this.#context;
    const consistency = this.#random.pick(READ_LEVELS);
    const begun = workload.beginRead(key, `${this.#name}: contains at ${consistency}`);
    this.#run(
      this.#db.contains(key, { consistency, ...this.#timeout() }),
      (has) => workload.answerRead(key, begun, consistency !== 'one', undefined, has ? PRESENT : ABSENT),
      this.#readFails(key),
    );
  }

  #quorumGet(key: string): void {
    const { workload, cluster, broken } = this.#context;
    const replies = this.#random.pick(['quorum', 'quorum', 'all', 1, 2, cluster.replicationFactor] as const);
    const begun = workload.beginRead(key, `${this.#name}: quorumGet of ${replies} replies`);
    const client = this.#db;
    // Fewer replies than a majority guarantee only what `one` does. The replication factor may change meanwhile,
    // and a coordinator in an earlier epoch asks that epoch's replicas.
    const isMajority = (asked: number): boolean => {
      const replicationFactor = Math.max(asked, cluster.replicationFactor, cluster.topology?.pending?.replicas ?? 0);
      return typeof replies === 'string' || replies >= Math.floor(replicationFactor / 2) + 1;
    };
    const wasMajority = isMajority(0);
    this.#run(
      this.#db.quorumGet(key, { replies, ...this.#timeout() }),
      ({ value, stamp, mostUpToDate, responses }) => {
        this.#checkToken(client, key, stamp);
        workload.answerRead(key, begun, wasMajority && isMajority(responses.length), stamp, contentOf(value));
        const answered = responses.filter(({ error }) => error === undefined).length;
        const wanted = replies === 'all' ? responses.length : typeof replies === 'number' ? replies : 1;
        if (answered < Math.min(wanted, responses.length)) {
          broken.add(`quorumGet had ${answered} answers, ${wanted} were asked for`, key);
        }
        if (mostUpToDate.value !== value) broken.add('quorumGet returned another value than the newest', key);
      },
      this.#readFails(key),
    );
  }

  #batch(): void {
    const random = this.#random;
    const { workload } = this.#context;
    const keys = Array.from({ length: 1 + random.below(BATCH_KEYS_MAX) }, () => workload.pickKey(random));
    if (random.chance(0.5)) this.#getMany(keys);
    else this.#writeMany([...new Set(keys)], !random.chance(this.#context.options.deleteShare / 3));
  }

  /** All keys, or those with a prefix. */
  #scan(): void {
    const { world, workload, history, broken, journal } = this.#context;
    const prefix = this.#context.options.tenancy.prefix + this.#random.pick(['', 'key-', 'key-1']);
    const begun = workload.beginRead(prefix, `${this.#name}: scan`);
    this.#run(
      readScan(this.#db.keys({ prefix, timeoutMs: TIMEOUT_MS }), world, journal),
      (keys) => {
        if (keys === undefined) return;
        workload.done++;
        history.scans.push({ prefix, begun: begun.moment, ended: history.moment(), keys: new Set(keys) });
      },
      (error) => broken.add(`a scan threw: ${error.stack}`),
      Number.POSITIVE_INFINITY,
    );
  }

  #getMany(keys: readonly string[]): void {
    const { workload, broken } = this.#context;
    const consistency = this.#random.pick(READ_LEVELS);
    const begun = keys.map((key) => workload.beginRead(key, `${this.#name}: getMany at ${consistency}`));
    this.#run(
      resultsOf(this.#db.getMany(keys, { consistency, ...this.#timeout() })),
      (results) => {
        for (const [index, key] of keys.entries()) {
          const result = results[index];
          if (result?.key !== key) broken.add(`getMany answered ${String(result?.key)} in its place`, key);
          else if (result.error !== undefined) workload.failRead(key, result.error.outcome, result.error.message);
          else workload.answerRead(key, begun[index], consistency !== 'one', undefined, contentOf(result.value));
        }
      },
      () => broken.add('getMany rejected as a whole'),
    );
  }

  #writeMany(keys: readonly string[], isSet: boolean): void {
    const random = this.#random;
    const { workload, broken } = this.#context;
    const consistency = random.pick(this.#writeLevels);
    const level = LEVEL[consistency];
    const writes = keys.map((key) => workload.beginWrite(random, key, isSet, level, `${this.#name} in a batch`));
    const token = this.#tokenNow();
    const ends = writes.map((write) => this.#writeEnds(write, token));
    const entries = writes.map((write) => [write.key, write.value ?? ''] as const);
    const options = { consistency, ...this.#timeout() };
    const call = isSet ? 'setMany' : 'deleteMany';
    this.#run(
      resultsOf(isSet ? this.#db.setMany(entries, options) : this.#db.deleteMany(keys, options)),
      (results) => {
        for (const [index, write] of writes.entries()) {
          const result = results[index];
          if (result?.key !== write.key) {
            broken.add(`${call} answered ${String(result?.key)} in its place`, write.key);
          } else if (result.error === undefined) ends[index][0]();
          else ends[index][1](result.error);
        }
      },
      () => broken.add(`${call} rejected as a whole`),
    );
  }

  #writeEnds(write: WriteEvent, token: number): [() => void, (error: MemDbError) => void] {
    const { workload } = this.#context;
    const client = this.#db;
    if (this.#repeats) write.counterMax = Number.POSITIVE_INFINITY;
    return [
      () => {
        // A write at `one` may get a second stamp after its answer.
        if (write.counterMax !== undefined && write.level !== LEVEL.one) write.counterMax = client.session.token;
        workload.acknowledge(write, undefined, token, client);
        this.#checkToken(client, write.key, write.stamp);
      },
      (error) => workload.failWrite(write, error.outcome, error.message),
    ];
  }

  /** The session token covers all that the client has seen. */
  #checkToken(db: Client, key: string, stamp: SeenStamp | undefined): void {
    if (stamp === undefined || db.session.token >= stamp.counter) return;
    this.#context.broken.add(`${this.#name} saw @${stamp.counter} and its token is ${db.session.token}`, key);
  }

  #readFails(key: string): (error: MemDbError) => void {
    return (error) => this.#context.workload.failRead(key, error.outcome, error.message);
  }

  #run<Result>(
    promise: Promise<Result>,
    onDone: (result: Result) => void,
    onError: ((error: MemDbError) => void) | undefined,
    mostMs: number = TIMEOUT_MS + LATE_MS_MAX,
  ): void {
    this.#pending++;
    const { world, broken } = this.#context;
    const lateMs = world.nowMs + mostMs;
    promise
      .finally(() => {
        if (world.nowMs > lateMs) broken.add(`${this.#name}: an operation ended ${world.nowMs - lateMs} ms too late`);
      })
      .catch(() => {});
    promise.then(
      (result) => {
        this.#pending--;
        this.#noteToken();
        onDone(result);
      },
      (error: MemDbError) => {
        this.#pending--;
        if (error.outcome === 'unknown') this.#restUntilMs = this.#context.world.nowMs + REST_MS;
        if (onError === undefined || error.outcome === undefined) {
          this.#context.broken.add(`${this.#name}: ${error.stack ?? error.message}`);
        } else onError(error);
      },
    );
  }

  #timeout(): { timeoutMs?: number } {
    return this.#random.chance(0.03) ? { timeoutMs: 1 + this.#random.below(20) } : {};
  }

  #abortSoon(): AbortSignal {
    const controller = new AbortController();
    const { world } = this.#context;
    world.at(world.nowMs + this.#random.between(0, 5), () => controller.abort());
    return controller.signal;
  }

  #tokenNow(): number {
    this.#noteToken();
    return this.#db.session.token;
  }

  #noteToken(): void {
    this.#token.counter = Math.max(this.#token.counter, this.#db.session.token);
  }
}

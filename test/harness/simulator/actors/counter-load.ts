import type { Client, MemDbError } from '@memdb/client';
import { CounterEntryList, counterHash, partitionOfHash } from '@memdb/protocol';
import { preferenceListOf } from '../../../../src/cluster/epochs/epoch-roles.js';
import type { BrokenPromises } from '../checks/broken-promise.js';
import { checkCounterScan } from '../checks/check-scans.js';
import { textOf } from '../checks/counter-store.js';
import { isQuorumWrite } from '../checks/history.js';
import type { Journal } from '../checks/journal.js';
import { type ChainedAdd, problemOfChain } from '../checks/register-chain.js';
import type { SerialWatch } from '../checks/serial-watch.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { SimRandom } from '../world/sim-random.js';
import type { SimWorld } from '../world/sim-world.js';
import { type BareClient, type BareReply, LEVEL } from './bare-client.js';
import { BareConnections, libraryClient } from './connections.js';
import { readScan } from './read-scan.js';
import { type SerialAddEnd, SerialAdder } from './serial-adder.js';
import type { Tenancy } from './tenancy.js';

const TIMEOUT_MS = 1000;
/** Share of the requests that also scan all counters. */
const SCAN_SHARE = 0.03;
/** Share of the requests that go to the counters which are used only at the default consistency. */
const EXACT_SHARE = 0.4;
/** The most unanswered requests of one connection. */
const PENDING_MAX = 8;

interface Add {
  readonly amount: bigint;
  readonly level: number;
  readonly begun: number;
  answered: number;
  outcome: 'acknowledged' | 'unknown' | 'not-applied';
  /** For a serial add: the counter's value right after it, from the answer. */
  value: bigint | undefined;
}

interface Read {
  readonly value: bigint;
  readonly begun: number;
  readonly answered: number;
}

/** One counter with its adds and quorum reads. */
interface Ledger {
  readonly name: string;
  /** Nothing is subtracted, so no read may see less than an earlier one. */
  readonly rises: boolean;
  /** Amounts are so large that concurrent adds at several nodes may overflow the counter. */
  readonly mayOverflow: boolean;
  /**
   * Its history must be linearizable. It has only serial adds of one sign, except that it may begin with a plain one, as a counter of an
   * older client does.
   */
  readonly isExact: boolean;
  readonly adds: Add[];
  readonly reads: Read[];
}

export interface CounterLoadOptions {
  readonly counters: number;
  /** Counter names are padded to this length. */
  readonly nameBytes: number;
  /** Mean time between two requests. */
  readonly intervalMs: number;
  /** Power cuts may lose acknowledged adds, so reads during the faults are not checked. */
  readonly forgets: boolean;
  readonly watch: SerialWatch;
  readonly tenancy: Tenancy;
}

/**
 * Clients that use counters, at nodes of their choice and through the library, and the checks on them. Every quorum
 * read lies between the sum of the adds that must count and of those that may. In the end all replicas hold the same
 * entries: all acknowledged adds, some of unknown outcome, and no others. The adds and reads of the exact counters
 * are in one order, and each returns the value so far. Scans of counters are complete.
 */
export class CounterLoad {
  readonly #world: SimWorld;
  readonly #cluster: SimCluster;
  readonly #options: CounterLoadOptions;
  readonly #broken: BrokenPromises;
  readonly #journal: Journal;
  readonly #random: SimRandom;
  readonly #ledgers: Ledger[];
  readonly #connections: BareConnections;
  readonly #adder: SerialAdder;
  #client: Client | undefined;
  #moment = 0;

  constructor(
    world: SimWorld,
    cluster: SimCluster,
    options: CounterLoadOptions,
    broken: BrokenPromises,
    journal: Journal,
  ) {
    this.#world = world;
    this.#cluster = cluster;
    this.#options = options;
    this.#broken = broken;
    this.#journal = journal;
    this.#random = world.random.fork('counters');
    this.#connections = new BareConnections(world, 'counters', options.tenancy.key);
    this.#adder = new SerialAdder({
      world,
      random: this.#random,
      timeoutMs: TIMEOUT_MS,
      connection: () => this.#anyConnection(),
    });
    this.#ledgers = Array.from({ length: options.counters + Math.min(2, options.counters) }, (_, index) => {
      // The first counter shares its name with a key.
      const name = `${options.tenancy.prefix}${index === 0 ? 'key-0' : `counter-${index}`}`.padEnd(
        options.nameBytes,
        '.',
      );
      const isExact = index >= options.counters;
      return { name, rises: index % 2 === 0, mayOverflow: index === 3 && !isExact, isExact, adds: [], reads: [] };
    });
  }

  /** Sends requests until the virtual time `untilMs`. */
  run(untilMs: number): void {
    if (this.#ledgers.length === 0) return;
    const options = { key: this.#options.tenancy.key, timeoutMs: TIMEOUT_MS, connectTimeoutMs: 60_000 };
    this.#client ??= libraryClient(this.#cluster, this.#world.createPorts('counters.client', true), options);
    this.#world.repeat(this.#random, this.#options.intervalMs, untilMs, () => this.#act());
  }

  #act(): void {
    const random = this.#random;
    if (random.chance(SCAN_SHARE)) this.#scan();
    const isExact = random.chance(EXACT_SHARE);
    const ledger = random.pick(this.#ledgers.filter((one) => one.isExact === isExact));
    const byLibrary = random.chance(0.3);
    const adds = random.chance(0.6);
    const connection = byLibrary ? undefined : this.#anyConnection();
    const [first] = ledger.adds;
    if (isExact && first === undefined && ledger.rises) {
      if (connection !== undefined) this.#add(ledger, connection, false);
    } else if (isExact && first?.level === LEVEL.quorum && first.answered === Number.POSITIVE_INFINITY) return;
    else if (adds && (isExact || random.chance(0.2))) this.#addSerially(ledger, byLibrary);
    else if (adds) this.#add(ledger, connection, byLibrary);
    else this.#read(ledger, connection, byLibrary);
  }

  #add(ledger: Ledger, connection: BareClient | undefined, byLibrary: boolean): void {
    const random = this.#random;
    // Only older clients make plain adds at the other levels.
    const levels = byLibrary ? [LEVEL.one] : [LEVEL.one, LEVEL.quorum, LEVEL.quorum, LEVEL.all];
    const level = ledger.isExact ? LEVEL.quorum : random.pick(levels);
    const size = this.#size(ledger);
    const amount = !ledger.rises && random.chance(0.5) ? -size : size;
    if (!byLibrary && connection === undefined) return;
    const add = this.#begin(ledger, amount, level);
    const { name } = ledger;
    this.#journal.note(name, () => `adds ${amount} to counter ${name} at level ${level} (${add.begun})`);
    const settle = (error: MemDbError | undefined): void => {
      add.answered = this.#moment++;
      add.outcome = error === undefined ? 'acknowledged' : error.outcome;
      if (error !== undefined) this.#checkRefusal(error, name);
      this.#journal.note(name, () => `add ${add.begun} of ${amount} to counter ${name}: ${error?.message ?? 'done'}`);
    };
    if (connection !== undefined) {
      connection.counterAdd(name, level, amount, ({ error }) => settle(error), TIMEOUT_MS);
      return;
    }
    const counter = this.#client?.counter(name, { consistency: 'one' });
    const ended = amount < 0n ? counter?.subtract(-amount) : counter?.add(amount);
    ended?.then(() => settle(undefined), settle);
  }

  #addSerially(ledger: Ledger, byLibrary: boolean): void {
    const { name } = ledger;
    // Such amounts have almost unique sums, so the register's value shows which adds it contains.
    const size = ledger.mayOverflow
      ? 2n ** 62n
      : BigInt(1 + this.#random.below(2 ** 32)) * 2n ** 16n + BigInt(ledger.adds.length);
    const amount = ledger.rises ? size : -size;
    const add = this.#begin(ledger, amount, LEVEL.serial);
    this.#journal.note(name, () => `adds ${amount} to counter ${name} serially (${add.begun})`);
    const onEnd = ({ outcome, value, error }: SerialAddEnd): void => {
      add.answered = this.#moment++;
      add.outcome = outcome;
      add.value = value;
      if (error !== undefined) this.#checkRefusal(error, name);
      const ended = value ?? error?.message ?? outcome;
      this.#journal.note(name, () => `serial add ${add.begun} of ${amount} to counter ${name}: ${ended}`);
    };
    const topology = this.#client?.topology;
    const consistency = topology !== undefined && this.#random.chance(0.1) ? 'all' : undefined;
    if (byLibrary && this.#client !== undefined) this.#adder.byLibrary(this.#client, name, amount, consistency, onEnd);
    else if (!this.#adder.byAttempts(name, amount, onEnd)) add.outcome = 'not-applied';
  }

  #size(ledger: Ledger): bigint {
    const random = this.#random;
    const size = BigInt(random.pick([1, 1, 1 + random.below(1000), 2 ** 32 + random.below(1000)]));
    return ledger.mayOverflow ? 2n ** 62n : size;
  }

  #begin(ledger: Ledger, amount: bigint, level: number): Add {
    const begun = this.#moment++;
    const answered = Number.POSITIVE_INFINITY;
    const add: Add = { amount, level, begun, answered, outcome: 'unknown', value: undefined };
    ledger.adds.push(add);
    return add;
  }

  #read(ledger: Ledger, connection: BareClient | undefined, byLibrary: boolean): void {
    const quorum = this.#random.chance(0.8);
    if (!byLibrary && connection === undefined) return;
    const begun = this.#moment++;
    const { name } = ledger;
    const onValue = (value: bigint): void => {
      const answered = this.#moment++;
      this.#journal.note(name, () => `counter ${name} read ${quorum ? 'at quorum' : 'at one'}: ${value} (${begun})`);
      if (quorum) ledger.reads.push({ value, begun, answered });
    };
    const onError = (error: MemDbError): void => {
      this.#checkRefusal(error, name);
      if (error.outcome !== 'not-applied') this.#broken.add(`a read of a counter is ${error.outcome}`, name);
    };
    const onReply = ({ error, number }: BareReply): void => {
      if (error !== undefined) onError(error);
      else if (number !== undefined) onValue(number);
    };
    if (connection !== undefined) {
      connection.counterGet(name, quorum ? LEVEL.quorum : LEVEL.one, onReply, TIMEOUT_MS);
      return;
    }
    const counter = this.#client?.counter(name);
    counter?.get({ consistency: quorum ? 'quorum' : 'one' }).then(onValue, onError);
  }

  #scan(): void {
    if (this.#client === undefined) return;
    const begun = this.#moment++;
    readScan(this.#client.counters(), this.#world, this.#journal).then(
      (names) => {
        if (names === undefined) return;
        checkCounterScan(names, begun, this.#ledgers, this.#options.forgets, this.#broken);
      },
      (error: Error) => this.#broken.add(`a scan of counters threw: ${error.stack}`),
    );
  }

  /** No request is malformed, so only a fault or an overflow may make one fail. */
  #checkRefusal({ code, message }: MemDbError, name: string): void {
    if (code === 'bad-request' || code === 'not-supported' || code.startsWith('key-')) this.#broken.add(message, name);
  }

  /** The connection to a random node, if it is ready and not too busy. */
  #anyConnection(): BareClient | undefined {
    const connection = this.#connections.to(this.#random.pick(this.#cluster.names));
    return connection !== undefined && connection.pending < PENDING_MAX ? connection : undefined;
  }

  /** The register and the entries of a counter at each replica, as text. Undefined for a replica that is down. */
  #held(name: string): (readonly string[] | undefined)[] {
    // Uses the newest epoch, because a removed node stays in the epoch of its removal.
    const { topology } = this.#cluster;
    if (topology === undefined) return [];
    const bytes = new TextEncoder().encode(name);
    const view = new DataView(bytes.buffer);
    const hash = counterHash(bytes, view, 0, bytes.length, topology.hashSeed);
    const row = preferenceListOf(topology.owners, topology.replicas, partitionOfHash(hash, topology.partitions));
    return [...row].map((member) => {
      const replica = this.#cluster.nameOf(member);
      if (replica === undefined || !this.#world.isRunning(replica)) return undefined;
      const entries = this.#cluster.node(replica).store?.entries;
      if (entries === undefined) return undefined;
      const list = new CounterEntryList();
      entries.collectEntries(hash, view, 0, bytes.length, list);
      const register = BigInt(entries.registerHigh) * 2n ** 32n + BigInt(entries.registerLow);
      return [`register ${register}`, ...textOf(list)];
    });
  }

  /** Whether all replicas of all counters hold the same entries. */
  get isConverged(): boolean {
    return this.#ledgers.every(({ name }) => {
      const [first, ...others] = this.#held(name);
      return first !== undefined && others.every((held) => held?.join() === first.join());
    });
  }

  /** Call after healing. `keepsOne`: no dead node was removed, so adds acknowledged at `one` must survive too. */
  judge(keepsOne: boolean): void {
    for (const ledger of this.#ledgers) {
      if (!this.#options.forgets) this.#judgeReads(ledger);
      this.#judgeEnd(ledger, keepsOne);
    }
  }

  get names(): string[] {
    return this.#ledgers.map(({ name }) => name);
  }

  /** The counter's value at its first replica, in decimal; undefined if it is out of range. */
  valueOf(name: string): string | undefined {
    const [held] = this.#held(name);
    const value = held && sumOf(held);
    return value === undefined || BigInt.asIntN(64, value) !== value ? undefined : String(value);
  }

  #judgeReads({ name, rises, adds, reads }: Ledger): void {
    for (const { value, begun, answered } of reads) {
      let least = 0n;
      let most = 0n;
      for (const add of adds) {
        if (add.outcome === 'not-applied' || add.begun > answered) continue;
        const isSure = isQuorumWrite(add) && add.answered < begun;
        if (isSure || add.amount < 0n) least += add.amount;
        if (isSure || add.amount > 0n) most += add.amount;
      }
      if (value < least || value > most) {
        this.#broken.add(`the counter was read as ${value} (${begun}), which is not from ${least} to ${most}`, name);
      }
    }
    if (!rises) return;
    const byEnd = [...reads].sort((a, b) => a.answered - b.answered);
    let next = 0;
    let highest = 0n;
    for (const read of [...reads].sort((a, b) => a.begun - b.begun)) {
      for (; next < byEnd.length && byEnd[next].answered < read.begun; next++) {
        if (byEnd[next].value > highest) highest = byEnd[next].value;
      }
      if (read.value < highest)
        this.#broken.add(`the counter was ${highest} and then ${read.value} (${read.begun})`, name);
    }
  }

  #judgeEnd(ledger: Ledger, keepsOne: boolean): void {
    const { name, adds } = ledger;
    const held = this.#held(name);
    const [first] = held;
    if (first === undefined || held.some((one) => one?.join() !== first.join())) {
      const text = held.map((one) => one?.join(', ') ?? 'down').join(' | ');
      this.#broken.add(`owners hold different entries of the counter at the end: ${text}`, name);
      return;
    }
    const register = BigInt(first[0].slice('register '.length));
    const value = sumOf(first);
    if (ledger.isExact) this.#judgeOrder(ledger, value - register, register);
    let least = 0n;
    let most = 0n;
    for (const { outcome, amount, level } of adds) {
      if (outcome === 'not-applied') continue;
      const isSure = outcome === 'acknowledged' && (keepsOne || level !== LEVEL.one);
      if (isSure || amount < 0n) least += amount;
      if (isSure || amount > 0n) most += amount;
    }
    if (value < least || value > most) {
      this.#broken.add(`the counter is ${value} in the end, not from ${least} to ${most}: ${first.join(', ')}`, name);
    }
  }

  /** The adds of an exact counter have one sign, so the check uses absolute values. `stored` is what its plain add has left. */
  #judgeOrder({ name, adds, reads }: Ledger, stored: bigint, register: bigint): void {
    // A plain add without an answer may begin to count at any time.
    if (stored !== 0n && adds[0].outcome !== 'acknowledged') return;
    const sizeAbove = (value: bigint): bigint => sizeOf(value - stored);
    const chained = adds
      .filter(({ level, outcome }) => level === LEVEL.serial && outcome !== 'not-applied')
      .map(({ amount, begun, answered, outcome, value }): ChainedAdd => {
        const isSure = outcome === 'acknowledged';
        return {
          amount: sizeOf(amount),
          begun,
          answered,
          isSure,
          value: value === undefined ? value : sizeAbove(value),
        };
      });
    for (const { value, begun, answered } of this.#options.forgets ? [] : reads)
      chained.push({ amount: 0n, begun, answered, isSure: true, value: sizeAbove(value) });
    const seen = new Set([...this.#options.watch.sumsOf(name)].map(sizeAbove));
    const problem = problemOfChain(chained, seen, sizeOf(register));
    if (problem !== undefined) this.#broken.add(`the counter is not linearizable: ${problem}`, name);
  }
}

function sizeOf(value: bigint): bigint {
  return value < 0n ? -value : value;
}

/** The sum of the register and the entries of one replica. */
function sumOf(held: readonly string[]): bigint {
  let value = BigInt(held[0].slice('register '.length));
  for (const entry of held) {
    const [, added, subtracted] = / \+(\d+) -(\d+)$/.exec(entry) ?? [];
    value += BigInt(added ?? 0) - BigInt(subtracted ?? 0);
  }
  return value;
}

import { cpuNanoseconds } from '../cpu-time.js';
import { Histogram } from './histogram.js';
import type { Job, Placement, RunResult } from './jobs.js';
import { keysOfPort, randomOrder, sequentialOrder } from './key-space.js';
import { LoadConnection, ReceiveBuffer, type ReplyReader, type Wire } from './load-connection.js';
import type { Operation, RequestPool } from './request-pool.js';

/** Random requests per pool; when there are more keys, as many as keys. A multiple of 1024 (`INTENDED_SLOTS`). */
const POOL_REQUESTS = 131_072;
/** More than a second takes, and more keys than any cache of a processor holds. */
const POOL_REQUESTS_MAX = 2_097_152;
/** Keys that are written once: enough for 25 seconds at 20,000 a second, each connection having its own share. */
const FRESH_REQUESTS = 524_288;
/** A fill is encoded in pieces, so that a million values need not be in memory at once. */
const FILL_PIECE = 102_400;
/** Keys that no other job writes. */
const FRESH_FIRST = 1_000_000_000;
/** The loop runs this long before the measured window begins. */
const LEAD_MS = 100;

interface Snapshot {
  readonly atMs: number;
  readonly operations: number;
  readonly errors: number;
  readonly mismatches: number;
  readonly serverCpuNs: number;
  readonly generatorCpuNs: number;
}

/** Connections to one kind of server, and the loads they can carry. One job runs at a time. */
export class Generator {
  private readonly wire: Wire;
  private readonly receive: ReceiveBuffer = new ReceiveBuffer();
  private readonly latency: Histogram = new Histogram();
  private connections: LoadConnection[] = [];
  /** One for each pool in use. */
  private readers: ReplyReader[] = [];
  private operations = 0;
  private onIdle: (() => void) | undefined;
  private fail: (error: Error) => void = () => {};

  constructor(wire: Wire) {
    this.wire = wire;
  }

  async run(job: Job): Promise<RunResult | undefined> {
    const failed = new Promise<never>((_, reject) => {
      this.fail = reject;
    });
    return await Promise.race([failed, this.start(job)]);
  }

  private async start(job: Job): Promise<RunResult | undefined> {
    switch (job.kind) {
      case 'connect':
        await this.connect(job.ports, job.connections);
        return undefined;
      case 'fill':
        await this.fill(job);
        return undefined;
      case 'prepare':
        this.prepare(job.operation, job.keyCount, job.seed, job.placement);
        return undefined;
      case 'closed':
        return await this.closedLoop(job.depth, job.seconds, job.serverPids);
      case 'open':
        return await this.openLoop(job.rate, job.seconds, job.serverPids);
      case 'load':
      case 'select':
      case 'chores':
      case 'skew':
      case 'scan':
      case 'watch':
        throw new Error(`a generator does not ${job.kind}`);
      case 'disconnect':
        for (const connection of this.connections) connection.close();
        this.connections = [];
        return undefined;
    }
  }

  private async connect(ports: readonly number[], count: number): Promise<void> {
    for (let index = 0; index < count; index++) {
      const port = ports[index % ports.length];
      await new Promise<void>((resolve) => {
        const load = { replied: () => {}, failed: (error: Error) => this.fail(error) };
        this.connections.push(new LoadConnection(port, this.wire, this.receive, load, resolve));
      });
    }
  }

  private prepare(operation: Operation, keyCount: number, seed: number, placement: Placement | undefined): void {
    const requests = Math.ceil(Math.min(POOL_REQUESTS_MAX, Math.max(POOL_REQUESTS, keyCount)) / 1024) * 1024;
    const order =
      operation === 'create' ? sequentialOrder(FRESH_FIRST, FRESH_REQUESTS) : randomOrder(requests, keyCount, seed);
    this.readers = [];
    if (placement === undefined) this.spread(this.wire.pool(operation, order), this.connections);
    else {
      for (const port of new Set(placement.ports)) {
        const connections = this.connections.filter((connection) => connection.port === port);
        this.spread(this.wire.pool(operation, keysOfPort(order, placement, port)), connections);
      }
    }
  }

  /** Connections begin at different places of the same sequence. */
  private spread(pool: RequestPool, connections: readonly LoadConnection[]): void {
    this.usePool(pool, connections);
    const stride = Math.floor(pool.length / connections.length);
    connections.forEach((connection, index) => {
      connection.sendCursor = index * stride;
      connection.receiveCursor = index * stride;
    });
  }

  private usePool(pool: RequestPool, connections: readonly LoadConnection[]): void {
    const reader = this.wire.reader(pool);
    this.readers.push(reader);
    for (const connection of connections) {
      connection.pool = pool;
      connection.reader = reader;
    }
  }

  private counted(what: 'errors' | 'mismatches'): number {
    return this.readers.reduce((sum, reader) => sum + reader[what], 0);
  }

  private async fill({ first, count, depth, among, operation = 'set' }: Job & { kind: 'fill' }): Promise<void> {
    for (let done = 0; done < count; done += FILL_PIECE) {
      const piece = Math.min(FILL_PIECE, count - done);
      this.readers = [];
      const seed = Math.imul(first + done + 1, 0x9e3779b1);
      const order = among === undefined ? sequentialOrder(first + done, piece) : randomOrder(piece, among, seed);
      this.usePool(this.wire.pool(operation, order), this.connections);
      await this.sendOnce(piece, depth);
      const errors = this.counted('errors') + this.counted('mismatches');
      if (errors > 0) throw new Error(`${errors} of ${piece} values were not stored`);
    }
  }

  /** Sends each request of the pool once, whichever connection is free. */
  private async sendOnce(count: number, depth: number): Promise<void> {
    let sent = 0;
    let replied = 0;
    await new Promise<void>((resolve) => {
      const next = (connection: LoadConnection, wanted: number): void => {
        const burst = Math.min(wanted, count - sent);
        if (burst === 0) return;
        connection.sendCursor = sent;
        sent += burst;
        connection.send(burst);
      };
      this.everyConnection((connection, replies) => {
        replied += replies;
        if (replied === count) resolve();
        else next(connection, replies);
      });
      for (const connection of this.connections) next(connection, depth);
    });
  }

  private async closedLoop(depth: number, seconds: number, pids: readonly number[]): Promise<RunResult> {
    const timed = depth === 1;
    let running = true;
    this.everyConnection((connection, replies) => {
      this.operations += replies;
      if (timed) {
        const now = performance.now();
        this.latency.record(now - connection.sentAt);
        connection.sentAt = now;
      }
      if (running) connection.send(replies);
      else this.whenIdle();
    });
    for (const connection of this.connections) {
      connection.sentAt = performance.now();
      connection.send(depth);
    }
    await sleep(LEAD_MS);
    this.latency.clear();
    const before = this.snapshot(pids);
    await sleep(seconds * 1000);
    const after = this.snapshot(pids);
    const latency = timed ? this.latency.percentiles() : undefined;
    running = false;
    await this.idle();
    return difference(before, after, latency);
  }

  private async openLoop(rate: number, seconds: number, pids: readonly number[]): Promise<RunResult> {
    this.everyConnection((_connection, replies) => {
      this.operations += replies;
      this.whenIdle();
    });
    this.latency.clear();
    for (const connection of this.connections) connection.latency = this.latency;
    const before = this.snapshot(pids);
    await this.paced(rate, seconds);
    const after = this.snapshot(pids);
    await this.idle();
    for (const connection of this.connections) connection.latency = undefined;
    return difference(before, after, this.latency.percentiles());
  }

  /**
   * Request i is due at i / rate seconds, whether or not earlier ones were answered: a server that stalls is charged
   * for the requests that had to wait (no coordinated omission).
   */
  private async paced(rate: number, seconds: number): Promise<void> {
    const startMs = performance.now();
    const total = Math.floor(rate * seconds);
    let sent = 0;
    while (sent < total) {
      const due = Math.min(total, Math.floor(((performance.now() - startMs) * rate) / 1000));
      for (; sent < due; sent++) {
        const connection = this.connections[sent % this.connections.length];
        if (connection.full) break; // stays due, and its latency counts from when it was
        connection.sendIntended(startMs + (sent * 1000) / rate);
      }
      // Every turn of the loop, not every tick of a timer: a millisecond would be most of what is measured.
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  private everyConnection(replied: (connection: LoadConnection, replies: number) => void): void {
    const load = { replied, failed: (error: Error) => this.fail(error) };
    for (const connection of this.connections) connection.load = load;
  }

  private whenIdle(): void {
    if (this.onIdle === undefined || this.connections.some((connection) => connection.outstanding > 0)) return;
    const done = this.onIdle;
    this.onIdle = undefined;
    done();
  }

  /** Resolves once every request was answered. */
  private async idle(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.onIdle = resolve;
      this.whenIdle();
    });
  }

  private snapshot(pids: readonly number[]): Snapshot {
    return {
      atMs: performance.now(),
      operations: this.operations,
      errors: this.counted('errors'),
      mismatches: this.counted('mismatches'),
      serverCpuNs: cpuNanoseconds(pids),
      generatorCpuNs: cpuNanoseconds([process.pid]),
    };
  }
}

function difference(before: Snapshot, after: Snapshot, latency: RunResult['latency']): RunResult {
  return {
    operations: after.operations - before.operations,
    seconds: (after.atMs - before.atMs) / 1000,
    errors: after.errors - before.errors,
    mismatches: after.mismatches - before.mismatches,
    serverCpuNs: after.serverCpuNs - before.serverCpuNs,
    generatorCpuNs: after.generatorCpuNs - before.generatorCpuNs,
    latency,
  };
}

function sleep(milliseconds: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, milliseconds));
}

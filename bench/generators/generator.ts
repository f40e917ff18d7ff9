import { setTimeout as sleep } from 'node:timers/promises';
import { startCpuMeter } from '../usage.js';
import { Histogram } from './histogram.js';
import type { Job, Placement, RunResult } from './jobs.js';
import { keysOfPort, randomOrder, sequentialOrder } from './key-space.js';
import { LoadConnection, ReceiveBuffer, type ReplyReader, type Wire } from './load-connection.js';
import type { Operation, RequestPool } from './request-pool.js';

/** Random requests per pool; when there are more keys, as many as keys. */
const POOL_REQUESTS = 131_072;
/** A fill is encoded in pieces, so that a million values need not be in memory at once. */
const FILL_PIECE = 102_400;
/** The loop runs this long before the measured window begins. */
const LEAD_MS = 100;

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
      case 'load':
      case 'select':
      case 'skew':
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
    const order = randomOrder(Math.max(POOL_REQUESTS, keyCount), keyCount, seed);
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

  private async fill({ first, count, depth }: Job & { kind: 'fill' }): Promise<void> {
    for (let done = 0; done < count; done += FILL_PIECE) {
      const piece = Math.min(FILL_PIECE, count - done);
      this.readers = [];
      this.usePool(this.wire.pool('set', sequentialOrder(first + done, piece)), this.connections);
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
    const [errors, mismatches] = [this.counted('errors'), this.counted('mismatches')];
    const cpu = startCpuMeter(pids);
    const before = { atMs: performance.now(), operations: this.operations };
    await sleep(seconds * 1000);
    const measured = {
      operations: this.operations - before.operations,
      seconds: (performance.now() - before.atMs) / 1000,
      ...cpu(),
      latency: timed ? this.latency.percentiles() : undefined,
    };
    running = false;
    await this.idle();
    return {
      ...measured,
      errors: this.counted('errors') - errors,
      mismatches: this.counted('mismatches') - mismatches,
    };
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
}

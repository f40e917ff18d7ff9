import type { Words } from '../../../redis/support/raw-redis.js';
import type { SimPorts, SimWorld } from '../world/sim-world.js';
import { RedisConnection } from './redis-connection.js';

export interface Answer {
  readonly atMs: number;
  readonly error: string | undefined;
}

const REDIAL_MS = 100;

/** Sends one pipeline after the other to one node, and notes each answer. It connects again when it is closed. */
export class SteadyClient {
  readonly answers: Answer[] = [];
  readonly host: string;
  readonly name: string;
  #isStopped = false;
  #connection: RedisConnection | undefined;
  readonly ended: Promise<void>;

  constructor(
    world: SimWorld,
    ports: SimPorts,
    { host, database, pauseMs }: { host: string; database: number; pauseMs: number },
    pipeline: () => readonly Words[],
  ) {
    this.host = host;
    this.name = `${pipeline()[0][0]} in database ${database} at ${host}`;
    const run = async (): Promise<void> => {
      while (!this.#isStopped) {
        if (this.#connection?.isClosed !== false)
          this.#connection = new RedisConnection(ports, host, [['SELECT', `${database}`]]);
        const connection = this.#connection;
        await connection.settled;
        const commands = pipeline();
        if (connection.isReady)
          await new Promise<void>((done) =>
            connection.send(commands, (at, reply = '-closed') => {
              this.answers.push({ atMs: world.nowMs, error: reply[0] === '-' ? reply.trim() : undefined });
              if (at === commands.length - 1) done();
            }),
          );
        await new Promise<void>((go) => world.at(world.nowMs + (connection.isReady ? pauseMs : REDIAL_MS), go));
      }
      this.#connection?.close();
    };
    this.ended = run();
  }

  /** Its pipeline in flight is still answered. */
  stop(): Promise<void> {
    this.#isStopped = true;
    return this.ended;
  }

  since(ms: number): Answer[] {
    return this.answers.filter(({ atMs }) => atMs > ms);
  }

  firstErrorSince(ms: number): string | undefined {
    return this.since(ms).find(({ error }) => error !== undefined)?.error;
  }

  longestPauseMs(fromMs: number, toMs: number): number {
    const times = [fromMs, ...this.since(fromMs).flatMap(({ atMs, error }) => (error === undefined ? atMs : [])), toMs];
    return times.reduce((most, ms, at) => Math.max(most, ms - (times[at - 1] ?? ms)), 0);
  }
}

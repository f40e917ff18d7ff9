import type { Words } from '../../../../redis/support/raw-redis.js';
import type { Value } from '../../checks/collection-model.js';
import { rootKeyOf } from '../../checks/hashed-key.js';
import type { Actor, WorkloadContext } from '../../run/workload.js';
import type { SimRandom } from '../../world/sim-random.js';
import type { SimPorts } from '../../world/sim-world.js';
import { dialAnyMember, type RedisConnection } from '../redis-connection.js';
import { decoded, failureOf, padded } from './words.js';

/** The reply to a command, or why there is none. */
export type Answer = { readonly value: Value } | 'void' | 'unknown';

/**
 * A program of the Redis endpoint that stages small incidents, each on keys of its own, so that no later command hides
 * what went wrong in one.
 */
export abstract class Incidents implements Actor {
  /** The keys that it has used. */
  readonly keys: string[] = [];
  /** The time that `judge` may take, if it waits for more than reads. */
  readonly judgeMs: number = 0;
  protected readonly context: WorkloadContext;
  protected readonly random: SimRandom;
  readonly #name: string;
  readonly #ports: SimPorts;
  /** The chance that an action begins an incident. */
  readonly #share: number;
  #running = 0;

  constructor(context: WorkloadContext, name: string, share: number) {
    this.context = context;
    this.random = context.world.random.fork(name);
    this.#name = name;
    this.#ports = context.world.createPorts(name, true);
    this.#share = share;
  }

  /** Counts what the incidents are for. */
  abstract get activity(): Record<string, number>;

  protected abstract stage(): Promise<void>;

  /** Checks the end of all incidents, once the faults are healed and the cluster is at rest. */
  abstract judge(): Promise<void>;

  act(): void {
    if (!this.random.chance(this.#share)) return;
    this.#running++;
    void this.stage().then(() => this.#running--);
  }

  unanswered(): string[] {
    return this.#running === 0 ? [] : [`${this.#running} incidents of ${this.#name}`];
  }

  protected newKey(): string {
    const key = `redis:${this.#name}-${this.keys.length}`;
    this.keys.push(key);
    return key;
  }

  /** Returns the number, and has the checks compare the replicas of that atomic database. */
  protected useDatabase(database: number): number {
    if (!this.keys.includes(rootKeyOf(database))) this.keys.push(rootKeyOf(database));
    return database;
  }

  protected pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.#ports.timers.start(ms, resolve));
  }

  /** A connection to any member, which is drawn from `random`. It is ready or closed. */
  protected async connect(random: SimRandom = this.random, database = 0): Promise<RedisConnection> {
    const greeting = database === 0 ? [] : [['SELECT', `${database}`]];
    const connection = dialAnyMember(this.context.cluster, this.#ports, random, greeting);
    await connection.settled;
    return connection;
  }

  /** Sends a command, whose second word is its key or channel. */
  protected ask(connection: RedisConnection, words: Words): Promise<Answer> {
    if (!connection.isReady) return Promise.resolve('void');
    const { journal, workload } = this.context;
    const withoutScript = words.map((word) => word.split('\n')[0]);
    const text = `${this.#name} at ${connection.host}: ${withoutScript.slice(0, 6).join(' ')}`;
    journal.note(words[1], () => text);
    return new Promise((resolve) => {
      connection.send([words.map(padded)], (_, reply) => {
        journal.note(words[1], () => `${text} -> ${JSON.stringify(reply?.slice(0, 120))}`);
        const failure = failureOf(reply);
        // A transaction counts once, by its EXEC.
        if (words[0] !== 'MULTI' && reply !== '+QUEUED\r\n') {
          workload.begun++;
          if (failure === undefined) workload.done++;
          if (failure === 'unknown') workload.unknown++;
        }
        resolve(failure ?? { value: decoded(reply ?? '') });
      });
    });
  }

  /** Sends a command over a connection of its own. */
  protected async askAny(words: Words, database = 0): Promise<Answer> {
    const connection = await this.connect(this.random, database);
    const answer = await this.ask(connection, words);
    connection.close();
    return answer;
  }

  /** The reply to a read in a healthy cluster. */
  protected async readAtEnd(words: Words, database = 0): Promise<readonly Value[]> {
    const answer = await this.askAny(words, database);
    if (typeof answer === 'object' && Array.isArray(answer.value)) return answer.value;
    this.context.broken.add(`it cannot be read at the end: ${JSON.stringify(answer)}`, words[1]);
    return [];
  }
}

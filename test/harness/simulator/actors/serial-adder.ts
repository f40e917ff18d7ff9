import type { Client, MemDbError } from '@memdb/client';
import { clientOperationId, Namespace, Opcode, Resolution, type SerialAdd } from '@memdb/protocol';
import type { SimRandom } from '../world/sim-random.js';
import type { SimWorld } from '../world/sim-world.js';
import type { BareClient, BareReply } from './bare-client.js';
import { replyOrLoss } from './connections.js';

const ATTEMPTS_MAX = 3;

/** The outcome of a serial add, with the counter's value if the answer included it. */
export interface SerialAddEnd {
  readonly outcome: 'acknowledged' | 'unknown' | 'not-applied';
  readonly value?: bigint | undefined;
  readonly error?: MemDbError;
}

export interface SerialAdderOptions {
  readonly world: SimWorld;
  readonly random: SimRandom;
  readonly timeoutMs: number;
  /** Returns a connection to a random node; undefined if that is not ready. */
  readonly connection: () => BareClient | undefined;
}

/** Makes serial adds through the library, or as attempts with one id to random nodes, some of them concurrent. */
export class SerialAdder {
  readonly #options: SerialAdderOptions;
  readonly #session: number;
  #sequence = 0;

  constructor(options: SerialAdderOptions) {
    this.#options = options;
    this.#session = options.random.uint32();
  }

  byLibrary(
    client: Client,
    name: string,
    amount: bigint,
    consistency: 'all' | undefined,
    done: (end: SerialAddEnd) => void,
  ): void {
    const { random } = this.#options;
    const counter = client.counter(name);
    const options = consistency && { consistency };
    const added = amount < 0n ? counter.subtract(-amount, options) : counter.add(amount, options);
    const onError = (error: MemDbError): void => {
      const { operationId } = error;
      if (error.outcome !== 'unknown' || operationId === undefined || random.chance(0.1)) {
        done({ outcome: error.outcome, error });
        return;
      }
      const onSettled = (settled: string): void => {
        done({ outcome: settled === 'applied' ? 'acknowledged' : settled === 'unknown' ? 'unknown' : 'not-applied' });
      };
      client.resolve(operationId).then(onSettled, () => done({ outcome: 'unknown' }));
    };
    added.then((value) => done({ outcome: 'acknowledged', value }), onError);
  }

  /** Sends the add over bare connections, with retries. False if no connection is ready. */
  byAttempts(name: string, amount: bigint, done: (end: SerialAddEnd) => void): boolean {
    const connection = this.#options.connection();
    if (connection === undefined) return false;
    this.#sequence = Math.max(this.#sequence, connection.counter) + 1;
    const id = clientOperationId(this.#sequence, this.#session, 1);
    this.#sendAttempt(connection, { name: Buffer.from(name), amount, id, isRepeated: false }, 1, done);
    return true;
  }

  #sendAttempt(connection: BareClient, add: SerialAdd, attempt: number, done: (end: SerialAddEnd) => void): void {
    const { random, timeoutMs } = this.#options;
    const other = random.chance(0.15) ? this.#options.connection() : undefined;
    const isDouble = other !== undefined && other !== connection;
    if (isDouble) {
      other.observe(this.#sequence);
      other.serialAdd(add, () => undefined, timeoutMs);
    }
    const sent = { ...add, isRepeated: add.isRepeated || isDouble };
    connection.observe(this.#sequence);
    connection.serialAdd(
      sent,
      this.#once(connection, ({ error, number }) => {
        if (number !== undefined) done({ outcome: 'acknowledged', value: number });
        else if (error?.outcome === 'not-applied' && (!sent.isRepeated || error.code === 'counter-overflow')) {
          done({ outcome: 'not-applied', error });
        }
        // An attempt that had no effect says nothing about the other attempts.
        else this.#retry({ ...add, isRepeated: true }, attempt, done);
      }),
      timeoutMs,
    );
  }

  #retry(add: SerialAdd, attempt: number, done: (end: SerialAddEnd) => void): void {
    const { world, random } = this.#options;
    world.at(world.nowMs + random.between(1, 200), () => {
      const connection = this.#options.connection();
      if (connection !== undefined && attempt < ATTEMPTS_MAX) this.#sendAttempt(connection, add, attempt + 1, done);
      else if (connection !== undefined && random.chance(0.9)) this.#resolve(connection, add, done);
      else done({ outcome: 'unknown' });
    });
  }

  #resolve(connection: BareClient, { name, id }: SerialAdd, done: (end: SerialAddEnd) => void): void {
    const nothing = { ttlMs: 0, isRepeated: false, expected: undefined, value: undefined };
    connection.observe(this.#sequence);
    connection.serial(
      Opcode.resolve,
      { namespace: Namespace.counter, key: name, id, ...nothing },
      this.#once(connection, ({ resolved }) => {
        if (resolved?.resolution === Resolution.applied) done({ outcome: 'acknowledged' });
        else done({ outcome: resolved?.resolution === Resolution.notApplied ? 'not-applied' : 'unknown' });
      }),
      this.#options.timeoutMs,
    );
  }

  /** Returns the callback for a request. `done` gets an empty reply if none can come any more. */
  #once(connection: BareClient, done: (reply: Partial<BareReply>) => void): (reply: BareReply) => void {
    const { world, timeoutMs } = this.#options;
    return replyOrLoss(world, connection, 3 * timeoutMs, (reply) => {
      this.#sequence = Math.max(this.#sequence, connection.counter);
      done(reply ?? {});
    });
  }
}

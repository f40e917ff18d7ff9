import { type Client, MemDbError } from '@memdb/client';
import type { ExecutionContext } from 'ava';
import { deadlineMs, within } from './events.js';
import type { Ledger } from './ledger.js';

/** Keys that several writers overwrite, delete and read at the same time. */
const SHARED_KEYS = 40;
/** Backoff after a refusal, so that writers do not spin while a node is down. */
const REFUSED_PAUSE_MS = 5;

export interface LoadOptions {
  readonly writers?: number;
  /** Size of each value. */
  readonly valueBytes?: number;
}

/**
 * Concurrent writers, each sequential. Half of the operations write a unique key; the rest overwrite, delete and
 * read shared keys. Outcomes go to the ledger, and violations that reads reveal to `broken`.
 */
export class Load {
  readonly broken: string[] = [];
  failedReads = 0;
  readonly #client: Client;
  readonly #ledger: Ledger;
  readonly #valueBytes: number;
  readonly #done: Promise<unknown>;
  readonly #name: string;
  /** Latencies of successful operations in milliseconds; collected only during `p99While`. */
  #tookMs: number[] | undefined;
  #reads = 0;
  #stopping = false;

  constructor(t: ExecutionContext, client: Client, ledger: Ledger, options: LoadOptions = {}) {
    this.#client = client;
    this.#ledger = ledger;
    this.#valueBytes = options.valueBytes ?? 100;
    this.#name = `${ledger.moment}`;
    const writers = Array.from({ length: options.writers ?? 24 }, (_, number) => this.#write(number));
    this.#done = Promise.all(writers);
    // Stops the writers even if the test fails.
    t.teardown(() => this.stop());
  }

  get reads(): number {
    return this.#reads;
  }

  /** Resolves once `count` more writes had this outcome. */
  async more(outcome: 'acknowledged' | 'not-applied' | 'unknown', count: number): Promise<void> {
    const goal = this.#ledger.count(outcome) + count;
    await within(
      deadlineMs,
      () => this.#ledger.count(outcome) >= goal,
      () => `${count} more ${outcome}; ${this.#ledger.summary()}`,
    );
  }

  /** The p99 latency of the operations that succeeded during `work`, in milliseconds. */
  async p99While(work: () => Promise<unknown>): Promise<number> {
    const tookMs: number[] = [];
    this.#tookMs = tookMs;
    await work();
    this.#tookMs = undefined;
    return tookMs.sort((a, b) => a - b)[Math.floor(tookMs.length * 0.99)] ?? Number.NaN;
  }

  /** Stops every writer after its current operation. */
  async stop(): Promise<void> {
    this.#stopping = true;
    await this.#done;
  }

  async #write(number: number): Promise<void> {
    for (let round = 0; !this.#stopping; round++) {
      const shared = `shared ${(number * 7 + round * 13) % SHARED_KEYS}`;
      const step = (number + round) % 8;
      if (step < 4) await this.#set(`own ${this.#name}/${number}/${round}`);
      else if (step < 6) await this.#set(shared);
      else if (step === 6 && round % 3 === 0) await this.#delete(shared);
      else await this.#read(shared);
    }
  }

  async #set(key: string): Promise<void> {
    const write = this.#ledger.beginSet(key, this.#valueBytes);
    await this.#settle(write, this.#client.set(key, write.value ?? ''));
  }

  async #delete(key: string): Promise<void> {
    const write = this.#ledger.beginDelete(key);
    await this.#settle(write, this.#client.delete(key));
  }

  async #settle(write: Parameters<Ledger['acknowledged']>[0], answer: Promise<void>): Promise<void> {
    const begunMs = performance.now();
    try {
      await answer;
      this.#tookMs?.push(performance.now() - begunMs);
      this.#ledger.acknowledged(write);
    } catch (error) {
      if (!(error instanceof MemDbError)) throw error;
      this.#ledger.failed(write, error);
      if (error.outcome === 'not-applied') await pause(REFUSED_PAUSE_MS);
    }
  }

  async #read(key: string): Promise<void> {
    const read = this.#ledger.beginRead(key);
    const begunMs = performance.now();
    try {
      const { value, stamp } = await this.#client.quorumGet(key);
      this.#tookMs?.push(performance.now() - begunMs);
      this.#reads++;
      const problem = this.#ledger.judge(read, value, stamp);
      if (problem !== undefined) this.broken.push(problem);
    } catch (error) {
      if (!(error instanceof MemDbError)) throw error;
      this.failedReads++;
      await pause(REFUSED_PAUSE_MS);
    }
  }
}

function pause(milliseconds: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, milliseconds));
}

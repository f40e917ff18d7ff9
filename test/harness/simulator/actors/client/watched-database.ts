import { MemDbError } from '@memdb/client';
import type { WorkloadContext } from '../../run/workload.js';
import { Incidents } from '../collections/incidents.js';
import { Program } from './program.js';

const DATABASE = 29;
const [SETTLE_MS, STEP_MS] = [20_000, 250];

/**
 * Programs keep copies of an atomic database from the events of a watch, and resume it from their tokens. Each key is written once.
 * A copy that gets a key has every lasting key that was acknowledged before that one was sent. In the end it equals the database.
 */
export class WatchedDatabase extends Incidents {
  override readonly judgeMs: number = 3 * SETTLE_MS;
  readonly #writer: Program;
  readonly #watchers: { readonly program: Program; readonly copy: Set<string> }[];
  /** The acknowledged keys that nothing removes, and for each key how many of them there were when it was sent. */
  #lasting: string[] = [];
  readonly #lastingBefore: Map<string, number> = new Map();
  readonly #flushes: boolean = this.random.chance(0.3);
  #events = 0;

  constructor(context: WorkloadContext) {
    super(context, 'watched', 1);
    this.useDatabase(DATABASE);
    this.#writer = new Program(context, 'watched.writer');
    this.#watchers = [1, 2].map((at) => ({ program: new Program(context, `watched.${at}`), copy: new Set() }));
    for (const { program, copy } of this.#watchers) void this.#follow(program, copy, undefined);
  }

  get activity(): Record<string, number> {
    return { database_events: this.#events };
  }

  async #follow(program: Program, copy: Set<string>, from: string | undefined): Promise<void> {
    let isListing = false;
    for await (const { kind, key, token } of program.db.database(DATABASE).watch({ prefix: 'k', from })) {
      if (kind === 'gap') copy.clear();
      if (key === undefined) isListing = kind === 'gap';
      else copy[kind === 'put' ? 'add' : 'delete'](key);
      if (key === undefined || isListing) continue;
      this.#events++;
      const missed = this.#lasting.slice(0, this.#lastingBefore.get(key)).find((earlier) => !copy.has(earlier));
      if (missed !== undefined && kind === 'put')
        this.context.broken.add(`${program.name} has ${key}, and has missed it`, missed);
      if (this.random.chance(0.02)) return void this.#follow(program, copy, token);
    }
  }

  protected async stage(): Promise<void> {
    const { random } = this;
    const key = `k${this.#lastingBefore.size}`;
    this.#lastingBefore.set(key, this.#lasting.length);
    if (random.chance(0.01)) random.pick(this.#watchers).program.disturb();
    const isWritten = random.chance(0.5)
      ? typeof (await this.askAny(['SET', key, 'v'], DATABASE)) === 'object'
      : !(
          (await this.#writer.count(
            this.#writer.db.database(DATABASE).transaction((tx) => tx.set(key, 'v')),
          )) instanceof MemDbError
        );
    if (this.#flushes && random.chance(0.02)) await this.askAny(['FLUSHDB'], DATABASE);
    else if (random.chance(0.6))
      await this.askAny(
        random.pick([
          ['DEL', key],
          ['PEXPIRE', key, '50'],
          ['RENAME', key, 'other'],
        ]),
        DATABASE,
      );
    else if (isWritten && !this.#flushes) this.#lasting.push(key);
  }

  async judge(): Promise<void> {
    const { world, broken } = this.context;
    const endMs = world.nowMs + SETTLE_MS;
    for (const { program, copy } of this.#watchers) {
      const isEqual = async (): Promise<boolean> => {
        const keys = await this.readAtEnd(['KEYS', 'k*'], DATABASE);
        return keys.length === copy.size && keys.every((key) => copy.has(`${key}`));
      };
      while (!(await isEqual()) && world.nowMs < endMs) await this.pause(STEP_MS);
      if (world.nowMs >= endMs) broken.add(`the copy of ${program.name} differs from the database`);
      await program.db.close();
    }
  }
}

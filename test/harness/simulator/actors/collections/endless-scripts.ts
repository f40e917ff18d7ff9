import type { WorkloadContext } from '../../run/workload.js';
import { ENDLESS } from '../../world/sim-redis.js';
import { type Answer, Incidents } from './incidents.js';

const SCRIPT = "redis.call('set', KEYS[1], 'lost') while true do end";
export const KILLED = '-ERR Script killed by user';
const KILL_EVERY_MS = 100;
/** A script whose caller got no answer may still begin this late. */
const STRAY_MS = 2000;

/** Scripts that write and never end. SCRIPT KILL at one node ends them at any other before their time is up, and they leave nothing. */
export class EndlessScripts extends Incidents {
  readonly #written: { readonly database: number; readonly key: string }[] = [];
  #killed = 0;
  #isRunning = false;

  constructor(context: WorkloadContext) {
    super(context, 'spinning', 0.05);
  }

  get activity(): Record<string, number> {
    return { scripts_killed: this.#killed };
  }

  protected async stage(): Promise<void> {
    // Otherwise the kills of another incident could end this script.
    if (this.#isRunning) return;
    this.#isRunning = true;
    const { world, broken } = this.context;
    const [database, key] = [this.random.pick([0, this.useDatabase(16)]), this.newKey()];
    this.#written.push({ database, key });
    let untilMs = Number.POSITIVE_INFINITY;
    const onAnswer = (answer: Answer): void => {
      untilMs = typeof answer === 'string' ? world.nowMs + STRAY_MS : 0;
      if (typeof answer === 'string') return;
      if (`${answer.value}`.startsWith(KILLED)) this.#killed++;
      else broken.add(`a script that was killed again and again got ${answer.value}`, key);
    };
    void this.askAny(['EVAL', SCRIPT, '1', key, ENDLESS], database).then(onAnswer);
    let killer = await this.connect();
    while (world.nowMs < untilMs) {
      if (killer.isClosed) killer = await this.connect();
      await this.ask(killer, ['SCRIPT', 'KILL']);
      await this.pause(KILL_EVERY_MS);
    }
    killer.close();
    this.#isRunning = false;
  }

  async judge(): Promise<void> {
    for (const { database, key } of this.#written) {
      const [value] = await this.readAtEnd(['MGET', key], database);
      if (value !== null) this.context.broken.add('a script that was stopped has written', key);
    }
  }
}

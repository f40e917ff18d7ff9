import type { WorkloadContext } from '../../run/workload.js';
import { Incidents } from '../collections/incidents.js';

const DATABASE = 26;
const [VALUE_BYTES, NAME_BYTES] = [16_000, 4000];
const KINDS = ['values', 'names', 'elements'] as const;
const INCIDENTS_MAX = 6;

/** Commands that write or remove up to several segments at once. Each has its whole effect or none, and succeeds without faults. */
export class LargeRounds extends Incidents {
  #count = 0;
  #judged = 0;
  #running: Promise<unknown> | undefined;

  constructor(context: WorkloadContext) {
    super(context, 'large', 0.03);
    this.useDatabase(DATABASE);
  }

  get activity(): Record<string, number> {
    return { large_writes_judged: this.#judged };
  }

  protected async stage(): Promise<void> {
    if (this.#running !== undefined || this.#count >= INCIDENTS_MAX) return;
    this.#running = this.#writeAndRemove();
    await this.#running;
    this.#running = undefined;
  }

  /** Returns whether all commands have succeeded. */
  async #writeAndRemove(): Promise<boolean> {
    const { random } = this;
    const [kind, name] = [random.pick(KINDS), `large${this.#count++}`];
    const length = Math.ceil(
      random.pick([300_000, 900_000, 1_500_000]) / (kind === 'names' ? NAME_BYTES : VALUE_BYTES),
    );
    const keys = Array.from({ length }, (_, at) => `${name}.${at}${kind === 'names' ? `~${NAME_BYTES}` : ''}`);
    const value = kind === 'names' ? 'v' : `v~${VALUE_BYTES}`;
    const [write, count, removals] =
      kind === 'elements'
        ? [['RPUSH', name, ...keys.map(() => value)], ['LLEN', name], keys.map(() => ['LPOP', name])]
        : [['MSET', ...keys.flatMap((key) => [key, value])], ['EXISTS', ...keys], [['DEL', ...keys]]];
    const written = await this.askAny(write, DATABASE);
    const counted = await this.askAny(count, DATABASE);
    if (typeof counted === 'object') {
      this.#judged++;
      const allowed: unknown[] = written === 'unknown' ? [0, length] : [written === 'void' ? 0 : length];
      if (!allowed.includes(counted.value))
        this.context.broken.add(
          `${counted.value} of ${length} ${kind} are there after ${JSON.stringify(written)}`,
          name,
        );
    }
    const removed = await Promise.all(removals.map((words) => this.askAny(words, DATABASE)));
    return [written, counted, ...removed].every((answer) => typeof answer === 'object');
  }

  async judge(): Promise<void> {
    await this.#running;
    if (!(await this.#writeAndRemove())) this.context.broken.add('a large command has failed without a fault');
  }
}

import { type Client, MemDbError } from '@memdb/client';
import { checkLinearizable, type SequentialModel, type Verdict } from '../simulator/checks/linearizability.js';
import type { SimRandom } from '../simulator/world/sim-random.js';
import { type HistoryLine, ordersOf } from './history-line.js';

/** Operations on one counter, before another takes its place. An unknown outcome counts as several: each doubles the checker's work. */
const [COUNTER_OPERATIONS_MAX, UNKNOWN_WEIGHT] = [120, 30];
const AMOUNT_MAX = 1_000_000;
const REFUSED_PAUSE_MS = 20;

type CounterRequest = Pick<HistoryLine, 'operation' | 'arguments'>;

/** Runs the operations of a history on counters, all without options. */
export class HistoryCounters {
  #number = 0;
  #operations = 0;
  readonly #random: SimRandom;
  readonly #pause: (ms: number) => Promise<void>;
  readonly #prefix: string;

  constructor(random: SimRandom, pause: (ms: number) => Promise<void>, prefix = '') {
    this.#random = random;
    this.#pause = pause;
    this.#prefix = prefix;
  }

  /** Makes one operation. `now` is the history's clock. */
  async run(client: Client, process: number, now: () => number): Promise<HistoryLine> {
    if (this.#operations++ >= COUNTER_OPERATIONS_MAX) [this.#number, this.#operations] = [this.#number + 1, 0];
    const [key, request, start] = [`${this.#prefix}counter-${this.#number}`, pick(this.#random), now()];
    try {
      const result = await send(client, key, request);
      return { process, key, ...request, result, outcome: 'ok', start, end: now() };
    } catch (error) {
      if (!(error instanceof MemDbError)) throw error;
      const outcome = request.operation === 'counter.get' ? 'not-applied' : error.outcome;
      const end = outcome === 'unknown' ? null : now();
      if (outcome === 'unknown') this.#operations += UNKNOWN_WEIGHT;
      await this.#pause(REFUSED_PAUSE_MS);
      return { process, key, ...request, result: null, outcome, start, end };
    }
  }
}

function pick(random: SimRandom): CounterRequest {
  const dice = random.between(0, 1);
  const amount = 1 + random.below(AMOUNT_MAX);
  if (dice < 0.35) return { operation: 'counter.get', arguments: {} };
  if (dice < 0.4) return { operation: 'counter.delete', arguments: {} };
  if (dice < 0.6) return { operation: 'counter.tryAdd', arguments: { amount, max: 2 * AMOUNT_MAX } };
  return { operation: 'counter.add', arguments: { amount: random.chance(0.3) ? -amount : amount } };
}

async function send(client: Client, key: string, request: CounterRequest): Promise<HistoryLine['result']> {
  const counter = client.counter(key);
  const { amount = 0, max = 0 } = request.arguments;
  if (request.operation === 'counter.get') return { sum: Number(await counter.get()) };
  if (request.operation === 'counter.add') return { sum: Number(await counter.add(BigInt(amount))) };
  if (request.operation === 'counter.delete') return await counter.delete().then(() => ({}));
  const { added, remaining } = await counter.tryAdd(BigInt(amount), { max: BigInt(max) });
  return added ? { applied: true, sum: max - Number(remaining) } : { applied: false };
}

const COUNTER_MODEL: SequentialModel<number, CounterRequest, NonNullable<HistoryLine['result']>> = {
  initial: 0,
  apply(sum, { operation, arguments: { amount = 0, max = Number.POSITIVE_INFINITY } }, result) {
    const fits = sum + amount <= max;
    const next = operation === 'counter.delete' ? 0 : fits ? sum + amount : sum;
    return (result?.sum ?? next) === next && (result?.applied ?? fits) === fits ? next : undefined;
  },
  nameOf: String,
};

export function isOfCounter({ operation }: HistoryLine): boolean {
  return operation.startsWith('counter.');
}

export function checkCounter(lines: readonly HistoryLine[]): Verdict {
  const counted = lines.filter(({ outcome }) => outcome !== 'not-applied');
  const orders = ordersOf(counted);
  const operations = counted.map((line, at) => ({
    input: line,
    output: line.result ?? undefined,
    begun: line.start,
    answered: line.end ?? Number.POSITIVE_INFINITY,
    after: orders[at],
  }));
  return checkLinearizable(COUNTER_MODEL, operations);
}

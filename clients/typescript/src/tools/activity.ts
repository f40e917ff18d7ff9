import type { ReportedKey, ReportedLoad } from '@memdb/protocol';
import type { Client } from '../client.js';
import type { OperationOptions } from '../options.js';
import { askNodes, type MissingNode } from './ask-nodes.js';
import { idOfReportedKey, type ShownKey, showReportedKey } from './shown-key.js';

const HOT_KEYS_MAX = 50;
/** A node that has just started would turn its first few operations into a high rate. */
const WINDOW_MS_MIN = 1000;

type Rates = {
  readonly operationsPerSecond: number;
  readonly writesPerSecond: number;
  /** The mean time from a request's arrival at its node to the reply. */
  readonly averageMs: number;
};

export type HotKey = ShownKey & Rates;

export type ClientActivity = Rates & {
  readonly clientKey: string;
  readonly errorsPerSecond: number;
  /** The most frequent first. */
  readonly operations: { readonly name: string; readonly perSecond: number }[];
  readonly errors: { readonly name: string; readonly perSecond: number }[];
};

/** What clients have asked of the cluster in the last five to ten seconds, the busiest first. */
export type ClusterActivity = {
  readonly keys: HotKey[];
  readonly clients: ClientActivity[];
  readonly missing: MissingNode[];
};

/** Sums over nodes, each for one second. */
class Sums {
  operations = 0;
  writes = 0;
  timeMs = 0;
  readonly byOperation: Map<string, number> = new Map();
  readonly errors: Map<string, number> = new Map();

  add({ operations, writes, timeMs }: ReportedLoad, seconds: number): void {
    this.operations += operations / seconds;
    this.writes += writes / seconds;
    this.timeMs += timeMs / seconds;
  }

  get rates(): Rates {
    return {
      operationsPerSecond: rounded(this.operations),
      writesPerSecond: rounded(this.writes),
      averageMs: this.operations === 0 ? 0 : rounded(this.timeMs / this.operations),
    };
  }
}

/** The part of the cluster that a report is about. Its client keys count together, under its `name`. */
interface ActivityScope {
  readonly name: string;
  hasKey(key: ShownKey): boolean;
  hasClientKey(clientKey: string): boolean;
}

export async function clusterActivity(
  client: Client,
  options?: OperationOptions,
  scope?: ActivityScope,
): Promise<ClusterActivity> {
  const { answers, missing } = await askNodes(client, (node) => client.admin.activity(node, options));
  const keys = new Map<string, { readonly key: ReportedKey; readonly sums: Sums }>();
  const clients = new Map<string, Sums>();
  for (const { answer } of answers) {
    const seconds = Math.max(answer.windowMs, WINDOW_MS_MIN) / 1000;
    for (const key of answer.keys) {
      if (scope?.hasKey(showReportedKey(key)) === false) continue;
      const entry = keys.getOrInsert(idOfReportedKey(key), { key, sums: new Sums() });
      entry.sums.add(key, seconds);
    }
    for (const load of answer.clients) {
      if (scope?.hasClientKey(load.clientKey) === false) continue;
      const name = scope?.name ?? load.clientKey;
      const sums = clients.getOrInsertComputed(name, () => new Sums());
      sums.add(load, seconds);
      addRates(sums.byOperation, load.byOperation, seconds);
      addRates(sums.errors, load.errors, seconds);
    }
  }
  const hotKeys = [...keys.values()].map(({ key, sums }) => ({ ...showReportedKey(key), ...sums.rates }));
  return {
    keys: hotKeys.sort(busiestFirst).slice(0, HOT_KEYS_MAX),
    clients: [...clients].map(([clientKey, sums]) => clientActivityOf(clientKey, sums)).sort(busiestFirst),
    missing,
  };
}

function clientActivityOf(clientKey: string, { rates, byOperation, errors }: Sums): ClientActivity {
  const errorsPerSecond = rounded([...errors.values()].reduce((sum, rate) => sum + rate, 0));
  return { clientKey, ...rates, errorsPerSecond, operations: listed(byOperation), errors: listed(errors) };
}

function addRates(rates: Map<string, number>, counts: Readonly<Record<string, number>>, seconds: number): void {
  for (const [name, count] of Object.entries(counts)) rates.set(name, (rates.get(name) ?? 0) + count / seconds);
}

function listed(rates: ReadonlyMap<string, number>): ClientActivity['errors'] {
  return [...rates]
    .sort(([, one], [, other]) => other - one)
    .map(([name, rate]) => ({ name, perSecond: rounded(rate) }));
}

function busiestFirst(one: Rates, other: Rates): number {
  return other.operationsPerSecond - one.operationsPerSecond;
}

function rounded(value: number): number {
  return Math.round(value * 100) / 100;
}

import type { ActivityReport, ReportedClientLoad } from '@memdb/protocol';
import { type NamedKey, reportedKeyOf } from './named-key.js';

/** A report covers the current period and the one before it: the last five to ten seconds. */
const PERIOD_MS = 5000;
/** When a period has counted this many keys, it forgets the colder half. */
const KEYS_MAX = 1024;
const KEYS_REPORTED = 100;
/** Among many keys, one or two samples are chance, and would be scaled up to a rate that the key does not have. */
const SAMPLES_MIN = 3;
/** Scripts may invent error codes. A client key's further codes count as `other`. */
const ERROR_CODES_MAX = 16;
/** Anybody can name an access key at a login. A period with this many takes no further ones from refused logins. */
const CLIENTS_MAX = 512;

/** An answered operation that stands for `weight` operations. */
export interface Sample {
  readonly key: NamedKey;
  readonly clientKey: string;
  readonly operation: string;
  readonly isWrite: boolean;
  readonly weight: number;
  readonly tookMs: number;
}

class Load {
  samples = 0;
  operations = 0;
  writes = 0;
  timeMs = 0;

  add({ weight, isWrite, tookMs }: Sample): void {
    this.samples++;
    this.operations += weight;
    if (isWrite) this.writes += weight;
    this.timeMs += weight * tookMs;
  }

  merge(other: Load): void {
    this.samples += other.samples;
    this.operations += other.operations;
    this.writes += other.writes;
    this.timeMs += other.timeMs;
  }
}

class KeyLoad extends Load {
  readonly key: NamedKey;

  constructor(key: NamedKey) {
    super();
    this.key = key;
  }
}

class ClientLoad extends Load {
  readonly byOperation: Map<string, number> = new Map();
  readonly errors: Map<string, number> = new Map();
}

class Period {
  readonly startMs: number;
  readonly keys: Map<string, KeyLoad> = new Map();
  readonly clients: Map<string, ClientLoad> = new Map();

  constructor(startMs: number) {
    this.startMs = startMs;
  }

  loadOfKey(key: NamedKey): KeyLoad {
    const { database, isCounter, name, innerName } = key;
    const id = String.fromCharCode(database, Number(isCounter), name.length) + name + (innerName ?? '');
    const load = this.keys.get(id) ?? new KeyLoad(key);
    this.keys.set(id, load);
    return load;
  }

  loadOfClient(clientKey: string): ClientLoad {
    const load = this.clients.get(clientKey) ?? new ClientLoad();
    this.clients.set(clientKey, load);
    return load;
  }

  forgetColderKeys(): void {
    const coldestFirst = [...this.keys].sort(([, one], [, other]) => one.samples - other.samples);
    for (const [id] of coldestFirst.slice(0, KEYS_MAX / 2)) this.keys.delete(id);
  }
}

/** The hottest keys of a node in the last seconds, and the operations and errors of each client key. */
export class Activity {
  #current: Period;
  #previous: Period | undefined;

  constructor(nowMs: number) {
    this.#current = new Period(nowMs);
  }

  addSample(sample: Sample, nowMs: number): void {
    const period = this.#periodAt(nowMs);
    const client = period.loadOfClient(sample.clientKey);
    client.add(sample);
    addTo(client.byOperation, sample.operation, sample.weight);
    if (sample.key.name === '') return;
    if (period.keys.size >= KEYS_MAX) period.forgetColderKeys();
    period.loadOfKey(sample.key).add(sample);
    // A space may be hot though none of its keys is.
    if (sample.key.innerName) period.loadOfKey({ ...sample.key, innerName: undefined, isCut: false }).add(sample);
  }

  addRefusedLogin(keyId: string, nowMs: number): void {
    const { clients } = this.#periodAt(nowMs);
    if (clients.size < CLIENTS_MAX || clients.has(keyId)) this.addError(keyId, 'authentication-failed', nowMs);
  }

  addError(clientKey: string, code: string, nowMs: number): void {
    const { errors } = this.#periodAt(nowMs).loadOfClient(clientKey);
    addTo(errors, errors.size < ERROR_CODES_MAX || errors.has(code) ? code : 'other', 1);
  }

  report(nowMs: number): ActivityReport {
    const current = this.#periodAt(nowMs);
    const periods = this.#previous === undefined ? [current] : [this.#previous, current];
    const sum = new Period(periods[0].startMs);
    for (const { keys, clients } of periods) {
      for (const load of keys.values()) sum.loadOfKey(load.key).merge(load);
      for (const [clientKey, load] of clients) {
        const total = sum.loadOfClient(clientKey);
        total.merge(load);
        for (const [name, count] of load.byOperation) addTo(total.byOperation, name, count);
        for (const [code, count] of load.errors) addTo(total.errors, code, count);
      }
    }
    const keys = [...sum.keys.values()]
      .filter(({ samples, operations }) => samples >= SAMPLES_MIN || samples === operations)
      .sort((one, other) => other.operations - one.operations)
      .slice(0, KEYS_REPORTED)
      .map(({ key, operations, writes, timeMs }) => ({ ...reportedKeyOf(key), operations, writes, timeMs }));
    return { windowMs: nowMs - sum.startMs, keys, clients: [...sum.clients].map(reportedClientLoad) };
  }

  #periodAt(nowMs: number): Period {
    const { startMs } = this.#current;
    const passed = Math.floor((nowMs - startMs) / PERIOD_MS);
    if (passed > 0) {
      this.#previous = passed === 1 ? this.#current : new Period(startMs + (passed - 1) * PERIOD_MS);
      this.#current = new Period(startMs + passed * PERIOD_MS);
    }
    return this.#current;
  }
}

function addTo(counts: Map<string, number>, name: string, count: number): void {
  counts.set(name, (counts.get(name) ?? 0) + count);
}

function reportedClientLoad([clientKey, load]: [string, ClientLoad]): ReportedClientLoad {
  const { operations, writes, timeMs } = load;
  const [byOperation, errors] = [Object.fromEntries(load.byOperation), Object.fromEntries(load.errors)];
  return { clientKey, operations, writes, timeMs, byOperation, errors };
}

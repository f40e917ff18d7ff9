import dns, { type LookupAddress } from 'node:dns';
import type { LookupFunction } from 'node:net';
import { REAL_TIME } from './real-time.js';
import { IS_NODE } from './runtime.js';

/** After a failure, a name is not looked up for this time, which doubles with each further one. */
const BACKOFF_FIRST_MS = 100;
const BACKOFF_MAX_MS = 3200;
/** A name that nobody has asked for in this time begins anew. */
const FORGET_MS = 3_600_000;
/** After this time without an answer, a name has the addresses that it had last. */
const PATIENCE_MS = 250;
/** Node.js runs so many look-ups at once, and the others in the order of their calls. */
const LOOKUPS_MAX = 2;

/** What a `NameLookup` needs of its machine. */
export interface NameSystem {
  readonly monotonicMs: () => number;
  readonly getaddrinfo: (name: string) => Promise<LookupAddress[]>;
}

interface Name {
  /** The look-up that waits or runs, or the last one if that has failed. */
  answer: Promise<LookupAddress[]> | undefined;
  /** Infinite while a look-up waits or runs. */
  repeatAtMs: number;
  /** 0 unless the last look-up has failed. */
  backoffMs: number;
  hasResolved: boolean;
  /** Undefined once the C library has said that there is no such name. */
  lastAddresses: LookupAddress[] | undefined;
}

/**
 * Schedules the C library's look-ups so that names which fail do not hold up the others (docs/design/client.md#host-names).
 * A look-up cannot be cancelled, and one that fails may take many seconds.
 */
export class NameLookup {
  readonly #system: NameSystem;
  readonly #names: Map<string, Name> = new Map();
  /** Each with the function that lets its look-up begin, the oldest first. */
  readonly #waiting: Map<Name, () => void> = new Map();
  readonly #running: Set<Name> = new Set();

  constructor(system: NameSystem) {
    this.#system = system;
  }

  /** At least one address. Rejects as `dns.lookup` does. */
  addressesOf(host: string): Promise<LookupAddress[]> {
    const nowMs = this.#system.monotonicMs();
    for (const [other, { repeatAtMs }] of this.#names) if (nowMs > repeatAtMs + FORGET_MS) this.#names.delete(other);
    const name = this.#names.getOrInsert(host, {
      answer: undefined,
      repeatAtMs: 0,
      backoffMs: 0,
      hasResolved: false,
      lastAddresses: undefined,
    });
    if (name.answer === undefined || nowMs >= name.repeatAtMs) name.answer = this.#lookUp(host, name);
    const { answer, lastAddresses } = name;
    if (lastAddresses === undefined) return answer;
    return new Promise((resolve, reject) => {
      const patience = REAL_TIME.setTimeout(() => resolve(lastAddresses), PATIENCE_MS);
      answer
        .then(resolve, (error) => (name.lastAddresses === undefined ? reject(error) : resolve(lastAddresses)))
        .finally(() => REAL_TIME.clearTimeout(patience));
    });
  }

  async #lookUp(host: string, name: Name): Promise<LookupAddress[]> {
    const { getaddrinfo, monotonicMs } = this.#system;
    name.repeatAtMs = Number.POSITIVE_INFINITY;
    await new Promise<void>((begin) => {
      this.#waiting.set(name, begin);
      this.#beginLookups();
    });
    try {
      name.lastAddresses = await getaddrinfo(host);
      name.hasResolved = true;
      name.backoffMs = 0;
      return name.lastAddresses;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === dns.NOTFOUND) name.lastAddresses = undefined;
      name.backoffMs = Math.min(2 * name.backoffMs || BACKOFF_FIRST_MS, BACKOFF_MAX_MS);
      throw error;
    } finally {
      name.repeatAtMs = monotonicMs() + name.backoffMs;
      this.#running.delete(name);
      // A look-up that waits must not keep a program alive that has closed its client.
      if (this.#waiting.size !== 0) REAL_TIME.setTimeout(() => this.#beginLookups(), 0).unref();
    }
  }

  #beginLookups(): void {
    for (const [name, begin] of [...this.#waiting].sort(([one], [other]) => rankOf(one) - rankOf(other))) {
      if (this.#running.size === LOOKUPS_MAX || (hasFailed(name) && [...this.#running].some(hasFailed))) return;
      this.#waiting.delete(name);
      this.#running.add(name);
      begin();
    }
  }
}

function hasFailed({ backoffMs }: Name): boolean {
  return backoffMs !== 0;
}

/** Lower ranks go first: names that work, new ones, those that have worked, and those that never have. */
function rankOf(name: Name): number {
  return (hasFailed(name) ? 2 : 0) + (name.hasResolved ? 0 : 1);
}

/** The look-ups of this process, which all its clients and nodes share. */
export const NAMES: NameLookup = new NameLookup({
  monotonicMs: REAL_TIME.monotonicMs,
  getaddrinfo: (name) =>
    dns.promises.lookup(name, { all: true, hints: process.platform === 'win32' ? 0 : dns.ADDRCONFIG }),
});

const lookUpShared: LookupFunction = (name, { all }, done) => {
  NAMES.addressesOf(name).then(
    (found) => (all || found[0] === undefined ? done(null, found) : done(null, found[0].address, found[0].family)),
    (error: Error) => done(error, ''),
  );
};

/** The option `lookup` of a socket. Bun and Deno resolve names in their own ways. */
export const lookup: LookupFunction | undefined = IS_NODE ? lookUpShared : undefined;

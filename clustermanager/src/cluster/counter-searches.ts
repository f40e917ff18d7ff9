import type { Client } from '@memdb/client';
import { byteText, textBytes } from '@memdb/protocol';
import type { World } from '../platform/world.js';

const SEARCHES_KEPT = 16;
export const NAMES_KEPT = 2000;
/** A search is repeated by itself after this many times its duration, so an open page makes the nodes scan 1 % of the time. */
const REST_FACTOR = 100;

type Clocks = Pick<World, 'monotonicMs' | 'wallMs'>;

export interface FoundCounters {
  /** The lowest names in order, with one character for each byte. */
  readonly names: readonly string[];
  /** How many names there were. */
  readonly found: number;
  readonly isSearching: boolean;
  /** When the last complete search began. */
  readonly searchedAtMs: number | null;
}

/** Finding counters takes a scan of all keys. So the manager keeps the names that it has found, for all who ask. */
export class CounterSearches {
  readonly #clocks: Clocks;
  /** By prefix, the least recently used first. */
  readonly #searches: Map<string, Search> = new Map();

  constructor(clocks: Clocks) {
    this.#clocks = clocks;
  }

  /** Answers at once with what is known, and begins a search if one is due. Throws the error of a failed search, once. */
  find(client: Pick<Client, 'countersBytes'>, prefix: string, isFresh: boolean): FoundCounters {
    const wider = [...this.#searches.values()].find((one) => one.hasAllNames && prefix.startsWith(one.prefix));
    const search = wider ?? this.#searches.get(prefix) ?? new Search(prefix, this.#clocks);
    this.#searches.delete(search.prefix);
    this.#searches.set(search.prefix, search);
    for (const unused of [...this.#searches.values()].slice(0, -SEARCHES_KEPT)) {
      this.#searches.delete(unused.prefix);
      unused.stop();
    }
    const known = search.read(client, isFresh);
    const names = known.names.filter((name) => name.startsWith(prefix));
    return { ...known, names, found: wider === undefined ? known.found : names.length };
  }
}

interface Pass {
  names: string[];
  found: number;
  readonly beganAtMs: number;
}

class Search {
  readonly prefix: string;
  readonly #clocks: Clocks;
  readonly #stopper = new AbortController();
  #complete: Pass | undefined;
  #running: Pass | undefined;
  readonly #failures: unknown[] = [];
  #dueAtMs: number = Number.NEGATIVE_INFINITY;

  constructor(prefix: string, clocks: Clocks) {
    this.prefix = prefix;
    this.#clocks = clocks;
  }

  get hasAllNames(): boolean {
    return this.#complete !== undefined && this.#complete.found <= NAMES_KEPT;
  }

  read(client: Pick<Client, 'countersBytes'>, isFresh: boolean): FoundCounters {
    if (this.#failures.length > 0) throw this.#failures.pop();
    if (this.#running === undefined && (isFresh || this.#clocks.monotonicMs() >= this.#dueAtMs)) void this.#run(client);
    const { names = [], found = 0 } = this.#complete ?? this.#running ?? {};
    const isSearching = this.#running !== undefined;
    return { names: lowest(names), found, isSearching, searchedAtMs: this.#complete?.beganAtMs ?? null };
  }

  stop(): void {
    this.#stopper.abort();
  }

  async #run(client: Pick<Client, 'countersBytes'>): Promise<void> {
    const beganAtMs = this.#clocks.monotonicMs();
    const pass: Pass = { names: [], found: 0, beganAtMs: this.#clocks.wallMs() };
    this.#running = pass;
    try {
      for await (const name of client.countersBytes({ prefix: textBytes(this.prefix), signal: this.#stopper.signal })) {
        pass.found++;
        if (pass.names.push(byteText(name)) === 2 * NAMES_KEPT) pass.names = lowest(pass.names);
      }
      this.#complete = pass;
      this.#dueAtMs = beganAtMs + REST_FACTOR * (this.#clocks.monotonicMs() - beganAtMs);
    } catch (error) {
      this.#failures.push(error);
    }
    this.#running = undefined;
  }
}

function lowest(names: string[]): string[] {
  return names.sort().slice(0, NAMES_KEPT);
}

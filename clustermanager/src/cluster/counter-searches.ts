import type { Client } from '@memdb/client';
import { byteText, textBytes } from '@memdb/protocol';
import { KEY_LISTING_TIME_MS_MAX } from '../limits.js';
import { type World, waitFor } from '../platform/world.js';

const SEARCHES_KEPT = 16;
export const NAMES_KEPT = 2000;
/** A search is repeated by itself after this many times its duration, so an open page makes the nodes scan 1 % of the time. */
const REST_FACTOR = 100;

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
  readonly #world: World;
  /** By prefix, the least recently used first. */
  readonly #searches: Map<string, Search> = new Map();

  constructor(world: World) {
    this.#world = world;
  }

  /** Answers with what is known. If a search is due, it begins one, and waits a moment for it. Throws the error of a failed search, once. */
  async find(client: Pick<Client, 'countersBytes'>, prefix: string, isFresh: boolean): Promise<FoundCounters> {
    const wider = [...this.#searches.values()].find((one) => one.hasAllNames && prefix.startsWith(one.prefix));
    const search = wider ?? this.#searches.get(prefix) ?? new Search(prefix, this.#world);
    this.#searches.delete(search.prefix);
    this.#searches.set(search.prefix, search);
    for (const unused of [...this.#searches.values()].slice(0, -SEARCHES_KEPT)) {
      this.#searches.delete(unused.prefix);
      unused.stop();
    }
    const known = await search.read(client, isFresh);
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
  readonly #world: World;
  readonly #stopper = new AbortController();
  #complete: Pass | undefined;
  #running: Pass | undefined;
  readonly #failures: unknown[] = [];
  #dueAtMs: number = Number.NEGATIVE_INFINITY;

  constructor(prefix: string, world: World) {
    this.prefix = prefix;
    this.#world = world;
  }

  get hasAllNames(): boolean {
    return this.#complete !== undefined && this.#complete.found <= NAMES_KEPT;
  }

  async read(client: Pick<Client, 'countersBytes'>, isFresh: boolean): Promise<FoundCounters> {
    if (
      this.#running === undefined &&
      this.#failures.length === 0 &&
      (isFresh || this.#world.monotonicMs() >= this.#dueAtMs)
    )
      await waitFor(this.#world, this.#run(client), KEY_LISTING_TIME_MS_MAX);
    if (this.#failures.length > 0) throw this.#failures.pop();
    const { names = [], found = 0 } = this.#complete ?? this.#running ?? {};
    const isSearching = this.#running !== undefined;
    return { names: lowest(names), found, isSearching, searchedAtMs: this.#complete?.beganAtMs ?? null };
  }

  stop(): void {
    this.#stopper.abort();
  }

  async #run(client: Pick<Client, 'countersBytes'>): Promise<void> {
    const beganAtMs = this.#world.monotonicMs();
    const pass: Pass = { names: [], found: 0, beganAtMs: this.#world.wallMs() };
    this.#running = pass;
    try {
      for await (const name of client.countersBytes({ prefix: textBytes(this.prefix), signal: this.#stopper.signal })) {
        pass.found++;
        if (pass.names.push(byteText(name)) === 2 * NAMES_KEPT) pass.names = lowest(pass.names);
      }
      this.#complete = pass;
      this.#dueAtMs = beganAtMs + REST_FACTOR * (this.#world.monotonicMs() - beganAtMs);
    } catch (error) {
      this.#failures.push(error);
    }
    this.#running = undefined;
  }
}

function lowest(names: string[]): string[] {
  return names.sort().slice(0, NAMES_KEPT);
}

import type { Client } from '@memdb/client';
import { byteText, textBytes } from '@memdb/protocol';
import { KEY_LISTING_TIME_MS_MAX } from '../limits.js';
import { type World, waitFor } from '../platform/world.js';

/** One page may ask for 17 spellings of a prefix. */
const SEARCHES_KEPT = 64;
export const NAMES_KEPT = 2000;
/** A search is repeated by itself after this many times its duration, so it makes the nodes scan 1 % of the time. */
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
    const [wider] = [...this.#searches.values()]
      .filter((one) => one.hasAllNames && prefix.startsWith(one.prefix))
      .sort((one, other) => other.completeSinceMs - one.completeSinceMs);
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
  /** When the last complete pass began, by the monotonic clock. */
  completeSinceMs: number = Number.NEGATIVE_INFINITY;
  readonly #world: World;
  readonly #stopper = new AbortController();
  #complete: Pass | undefined;
  #running: Pass | undefined;
  #passes: Promise<void> = Promise.resolve();
  #isPassWanted = false;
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
    const isDue = this.#running === undefined && this.#world.monotonicMs() >= this.#dueAtMs;
    if (this.#failures.length === 0 && (isFresh || isDue)) {
      // A pass that is running may have gone by a new counter already, so another follows it.
      this.#isPassWanted = true;
      if (this.#running === undefined) this.#passes = this.#runWanted(client);
      await waitFor(this.#world, this.#passes, KEY_LISTING_TIME_MS_MAX);
    }
    if (this.#failures.length > 0) throw this.#failures.pop();
    const { names = [], found = 0 } = this.#complete ?? this.#running ?? {};
    const isSearching = this.#running !== undefined;
    return { names: lowest(names), found, isSearching, searchedAtMs: this.#complete?.beganAtMs ?? null };
  }

  stop(): void {
    this.#stopper.abort();
  }

  async #runWanted(client: Pick<Client, 'countersBytes'>): Promise<void> {
    while (this.#isPassWanted && this.#failures.length === 0) await this.#run(client);
    this.#running = undefined;
  }

  async #run(client: Pick<Client, 'countersBytes'>): Promise<void> {
    this.#isPassWanted = false;
    const beganAtMs = this.#world.monotonicMs();
    const pass: Pass = { names: [], found: 0, beganAtMs: this.#world.wallMs() };
    this.#running = pass;
    try {
      for await (const name of client.countersBytes({ prefix: textBytes(this.prefix), signal: this.#stopper.signal })) {
        pass.found++;
        if (pass.names.push(byteText(name)) === 2 * NAMES_KEPT) pass.names = lowest(pass.names);
      }
      this.#complete = pass;
      this.completeSinceMs = beganAtMs;
      this.#dueAtMs = beganAtMs + REST_FACTOR * (this.#world.monotonicMs() - beganAtMs);
    } catch (error) {
      this.#failures.push(error);
    }
  }
}

function lowest(names: string[]): string[] {
  return names.sort().slice(0, NAMES_KEPT);
}

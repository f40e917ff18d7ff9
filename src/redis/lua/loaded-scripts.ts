import type { Script } from '../commands/core/scripts.js';

export const LOADED_BYTES_MAX: number = 32 * 1024 * 1024;
const ENTRY_OVERHEAD_BYTES = 256;

/** The memory of a script in a cache. */
export const bytesOfScript = ({ source }: Script): number => source.length + ENTRY_OVERHEAD_BYTES;

interface Holding {
  readonly owner: string;
  /** By SHA-1, in the order of their last loads. */
  readonly scripts: Map<string, Script>;
  bytes: number;
}

/**
 * The scripts of SCRIPT LOAD, which no EVAL displaces. At the limit, the owner that holds most loses its oldest. A refusal would be
 * for good, since a restricted access key may not flush scripts.
 */
export class LoadedScripts {
  readonly #holdings: Map<string, Holding> = new Map();
  #bytes = 0;

  /** A script that several owners have loaded is named for each. */
  get shas(): string[] {
    return [...this.#holdings.values()].flatMap(({ scripts }) => [...scripts.keys()]);
  }

  find(sha: string): Script | undefined {
    for (const { scripts } of this.#holdings.values()) if (scripts.has(sha)) return scripts.get(sha);
    return undefined;
  }

  add(script: Script, owner: string, onDropped: (script: Script, owner: string) => void): void {
    const holding = this.#holdings.getOrInsert(owner, { owner, scripts: new Map(), bytes: 0 });
    if (!holding.scripts.delete(script.sha)) this.#count(holding, bytesOfScript(script));
    holding.scripts.set(script.sha, script);
    while (this.#bytes > LOADED_BYTES_MAX) {
      const largest = [...this.#holdings.values()].reduce((most, one) => (one.bytes > most.bytes ? one : most));
      const [oldest] = largest.scripts.values();
      largest.scripts.delete(oldest.sha);
      this.#count(largest, -bytesOfScript(oldest));
      onDropped(oldest, largest.owner);
    }
  }

  #count(holding: Holding, bytes: number): void {
    holding.bytes += bytes;
    this.#bytes += bytes;
  }
}

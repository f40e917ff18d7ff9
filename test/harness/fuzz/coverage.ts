import { type Profiler, Session } from 'node:inspector';

/** Block coverage of the compiled code. An input that reaches a new block is worth mutating further. */
export class Coverage {
  readonly #session: Session = new Session();
  readonly #seen: Set<string> = new Set();

  constructor() {
    this.#session.connect();
    this.#session.post('Profiler.enable');
    this.#session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
  }

  get blocks(): number {
    return this.#seen.size;
  }

  /** The number of blocks that were covered for the first time since the last call. */
  countNewBlocks(): number {
    const before = this.#seen.size;
    this.#session.post(
      'Profiler.takePreciseCoverage',
      (error: Error | null, taken?: { result: Profiler.ScriptCoverage[] }) => {
        if (error !== null) throw error;
        for (const { url, functions } of taken?.result ?? []) {
          if (!/\/dist\/(src\/)?/.test(url) || url.includes('/node_modules/') || url.includes('/dist/test/')) continue;
          for (const { ranges } of functions) {
            for (const { startOffset, endOffset, count } of ranges) {
              if (count > 0) this.#seen.add(`${url}:${startOffset}-${endOffset}`);
            }
          }
        }
      },
    );
    return this.#seen.size - before;
  }

  close(): void {
    this.#session.post('Profiler.stopPreciseCoverage');
    this.#session.disconnect();
  }
}

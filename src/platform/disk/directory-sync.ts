import { closeSync, fsync, openSync } from 'node:fs';
import { promisify } from 'node:util';

const fsyncAsync = promisify(fsync);

/**
 * Syncs directories in the runtime's thread pool. They stay open, because opening and closing one for each sync takes
 * two more thread switches, which cost more than the calls.
 */
export class DirectorySync {
  readonly #descriptors: Map<string, number> = new Map();
  readonly #running: Set<Promise<void>> = new Set();

  async sync(absolutePath: string): Promise<void> {
    let descriptor = this.#descriptors.get(absolutePath);
    if (descriptor === undefined) {
      descriptor = openSync(absolutePath, 'r');
      this.#descriptors.set(absolutePath, descriptor);
    }
    const running = fsyncAsync(descriptor);
    this.#running.add(running);
    try {
      await running;
    } finally {
      this.#running.delete(running);
    }
  }

  /**
   * Closes the directories after all syncs finish. Otherwise a sync could hit another file that reused a descriptor.
   */
  async close(): Promise<void> {
    await Promise.allSettled(this.#running);
    for (const descriptor of this.#descriptors.values()) closeSync(descriptor);
    this.#descriptors.clear();
  }
}

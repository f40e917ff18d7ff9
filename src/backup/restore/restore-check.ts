import type { StoreEntry } from '../../migrate/entry.js';
import { type KeyAddress, placeOf } from '../../migrate/key-address.js';
import type { ReadOptions } from '../../migrate/target/read-options.js';
import { showValue } from '../../terminal/value-text.js';
import type { RestorePart } from '../contents/restore-part.js';
import { readBack } from './read-back.js';

/** So many missing keys are named, and as many that differ or are refused. */
export const NAMED_MAX = 100;

export function keyText(address: KeyAddress, part: RestorePart): string {
  const { database, name } = placeOf(address);
  return `the key ${showValue(name)} of ${part.describeTarget(database)}`;
}

interface CheckOptions extends ReadOptions {
  readonly part: RestorePart;
  readonly onWarning: (text: string) => void;
  readonly onChecked?: ((keys: number) => void) | undefined;
}

/** Counts and names the keys of a backup that a cluster lacks after a restore, or has with another value. */
export class RestoreCheck {
  missing = 0;
  differing = 0;
  #checked = 0;
  readonly #options: CheckOptions;

  constructor(options: CheckOptions) {
    this.#options = options;
  }

  /** Reads these keys from the cluster. Returns how many of them are missing. */
  async compare(entries: Iterable<StoreEntry>): Promise<number> {
    const { onWarning, onChecked } = this.#options;
    const before = this.missing;
    await readBack(entries, this.#options, (address, finding) => {
      onChecked?.(++this.#checked);
      if (finding === 'same' || finding === 'expired') return;
      if ((finding === 'missing' ? ++this.missing : ++this.differing) > NAMED_MAX) return;
      const what = finding === 'missing' ? 'is missing' : 'differs from the backup, and stays as it is';
      onWarning(`${keyText(address, this.#options.part)} ${what}`);
    });
    return this.missing - before;
  }
}

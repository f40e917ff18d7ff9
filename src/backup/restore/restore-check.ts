import type { StoreEntry } from '../../migrate/entry.js';
import { idOf, type KeyAddress, placeOf } from '../../migrate/key-address.js';
import { countWithNoun } from '../../migrate/omissions.js';
import { contentsText, ExtraCounts } from '../../migrate/space-extras.js';
import type { ReadOptions } from '../../migrate/target/read-options.js';
import { shellWord } from '../../terminal/text-table.js';
import { showValue } from '../../terminal/value-text.js';
import type { RestorePart } from '../contents/restore-part.js';
import { type Finding, readBack, type SpaceFinding } from './read-back.js';

/** So many missing keys are named, and as many that differ or are refused. */
export const NAMED_MAX = 100;

export function keyText(address: KeyAddress, part: RestorePart): string {
  const { database, name } = placeOf(address);
  return `the key ${showValue(name)} of ${part.describeTarget(database)}`;
}

interface CheckOptions extends ReadOptions {
  readonly part: RestorePart;
  readonly mergesSpaces?: boolean | undefined;
  readonly onWarning: (text: string) => void;
  readonly onChecked?: ((keys: number) => void) | undefined;
}

/** Counts and names the keys of a backup that a cluster lacks after a restore, or has with another value. */
export class RestoreCheck {
  missing = 0;
  differing = 0;
  readonly missingExtras: ExtraCounts = new ExtraCounts();
  /** The extras that the spaces of the cluster lose by being replaced. */
  readonly newerExtras: ExtraCounts = new ExtraCounts();
  /** The extras of the spaces that are absent, although they were written. */
  readonly #vanished: ExtraCounts = new ExtraCounts();
  /** The ids of the keys and spaces that the cluster has refused, which is reason enough for them to be missing. */
  readonly refused: Set<string> = new Set();
  /** What is missing in the spaces whose names are taken, the number of those spaces, and the first. */
  #lacking: { keys: number; readonly extras: ExtraCounts; spaces: number; readonly first: KeyAddress } | undefined;
  #checked = 0;
  readonly #named = { missing: 0, differing: 0 };
  readonly #options: CheckOptions;

  constructor(options: CheckOptions) {
    this.#options = options;
  }

  /** Reads these keys from the cluster. Returns how many of them are missing, apart from refused ones and `spaceShortfalls`. */
  async compare(entries: Iterable<StoreEntry>): Promise<number> {
    const { part, mergesSpaces, onChecked } = this.#options;
    let unexplained = 0;
    const onKey = (address: KeyAddress, finding: Finding): void => {
      onChecked?.(++this.#checked);
      if (finding === 'differs')
        this.#note('differing', 1, `${keyText(address, part)} differs from the backup, and stays as it is`);
      if (finding !== 'missing') return;
      this.#note('missing', 1, `${keyText(address, part)} is missing`);
      if (!this.refused.has(idOf(address))) unexplained++;
    };
    const onSpace = (address: KeyAddress, { isTaken, missing, differing, missingExtras }: SpaceFinding): void => {
      onChecked?.(++this.#checked);
      const space = spaceText(address, part);
      if (differing > 0)
        this.#note('differing', differing, `${space} keeps its own value of ${countWithNoun(differing, 'key')}`);
      // A merge has left a space's own jobs to its workers, which may have finished them by now.
      const extras = isTaken && mergesSpaces ? new ExtraCounts() : missingExtras;
      if (missing + extras.total === 0) return;
      const contents = contentsText({ ...extras, keys: missing });
      this.#note('missing', missing, `${space} ${isTaken ? 'lacks' : 'is missing, with'} ${contents} of the backup`);
      this.missingExtras.add(extras);
      if (this.refused.has(idOf(address))) return;
      if (isTaken) {
        this.#lacking ??= { keys: 0, extras: new ExtraCounts(), spaces: 0, first: address };
        this.#lacking.keys += missing;
        this.#lacking.extras.add(extras);
        this.#lacking.spaces++;
      } else {
        unexplained += missing;
        this.#vanished.add(extras);
      }
    };
    await readBack(entries, this.#options, { onKey, onSpace });
    return unexplained;
  }

  /** How many keys are missing in spaces that exist. */
  get lacking(): number {
    return this.#lacking?.keys ?? 0;
  }

  /** Says how to get what existing spaces lack, and the extras of absent ones. */
  get spaceShortfalls(): string[] {
    const vanished = this.#vanished.clauses(
      'went with spaces that a client has deleted. A restore with --merge adds them',
    );
    if (this.#lacking === undefined) return vanished;
    const { keys, extras, spaces, first } = this.#lacking;
    const { part } = this.#options;
    const { application, name } = part.nameOfSpace(first.key);
    const saved = part.space ?? name;
    const flags = `${application === undefined ? '' : `--app ${application} `}--space ${shellWord(saved)} --as ${shellWord(`${name}-restored`)}`;
    return [
      ...vanished,
      `${countWithNoun(spaces, 'space')} of the cluster ${spaces === 1 ? 'lacks' : 'lack'} ${contentsText({ ...extras, keys })} of the backup. A restore with --merge-spaces adds them, and keeps newer writes. One with ${flags} restores a space beside itself`,
    ];
  }

  /** Before they are replaced, names the spaces of the cluster that have keys or extras which these lack. Returns the number of such keys. */
  async countNewerKeys(spaces: Iterable<StoreEntry>): Promise<number> {
    const { part, onWarning } = this.#options;
    let [keys, named] = [0, 0];
    const onSpace = (address: KeyAddress, { newer, newerExtras }: SpaceFinding): void => {
      keys += newer;
      this.newerExtras.add(newerExtras);
      const contents = contentsText({ ...newerExtras, keys: newer }, '', 'newer ');
      if (contents !== '' && ++named <= NAMED_MAX)
        onWarning(`${spaceText(address, part)} loses ${contents}, which the backup does not have`);
    };
    await readBack(spaces, this.#options, { onKey: () => {}, onSpace });
    return keys;
  }

  #note(what: 'missing' | 'differing', keys: number, text: string): void {
    this[what] += keys;
    if (++this.#named[what] <= NAMED_MAX) this.#options.onWarning(text);
  }
}

export function spaceText({ key }: KeyAddress, part: RestorePart): string {
  const { application, name } = part.nameOfSpace(key);
  return `the space ${showValue(Buffer.from(name))}${application === undefined ? '' : ` of ${application}`}`;
}

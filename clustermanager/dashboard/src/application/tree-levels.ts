import { messageOf } from '../api.js';
import { byteTextOfKey } from '../byte-text.js';
import type { TreeLevel } from '../documents.js';

export type TreeRow = TreeLevel['rows'][number] & { readonly name: string };
export type ReadPage = (prefix: string, cursor: string | undefined) => Promise<TreeLevel>;

export interface Level {
  rows: readonly TreeRow[];
  /** Null after the last row. */
  cursor: string | null | undefined;
  state: 'loading' | 'building' | 'ready';
  problem: string;
}

/** A line of the tree: a row of a level, or without `row` the end of a level that has more, or has something to say. */
export interface TreeItem {
  readonly id: string;
  readonly depth: number;
  readonly parent: string;
  readonly level: Level;
  readonly row?: TreeRow;
  /** Only of a folder. */
  readonly isOpen?: boolean;
}

const ROWS_PER_STEP = 100;

/** The open levels of a tree of keys, by their prefixes. */
export class TreeLevels {
  readonly #root: string;
  readonly #read: ReadPage;
  readonly #onChange: () => void;
  readonly #levels = new Map<string, Level>();

  constructor(root: string, read: ReadPage, onChange: () => void) {
    this.#root = root;
    this.#read = read;
    this.#onChange = onChange;
  }

  /** The visible lines, from the top down. */
  items(parent: string = this.#root, depth = 0): TreeItem[] {
    const level = this.#levels.get(parent);
    if (level === undefined) return [];
    const place = { depth, parent, level };
    const items = level.rows.flatMap((row): TreeItem[] =>
      row.type === 'folder'
        ? [
            { ...place, id: `folder ${row.name}`, row, isOpen: this.#levels.has(row.name) },
            ...this.items(row.name, depth + 1),
          ]
        : [{ ...place, id: `key ${row.name}`, row }],
    );
    const isWhole = level.cursor === null && level.problem === '' && items.length > 0;
    return isWhole ? items : [...items, { ...place, id: `end ${parent} ${level.rows.length}` }];
  }

  open(prefix: string): void {
    if (!this.#levels.has(prefix)) void this.#load(prefix, false);
  }

  /** Opens the folders that lead to a key. */
  reveal(name: string, delimiter: string): void {
    if (delimiter === '' || !name.startsWith(this.#root)) return;
    let prefix = this.#root;
    for (const part of name.slice(prefix.length).split(delimiter).slice(0, -1)) {
      prefix += part + delimiter;
      this.open(prefix);
    }
  }

  close(prefix: string): void {
    for (const open of this.#levels.keys()) if (open.startsWith(prefix)) this.#levels.delete(open);
    this.#onChange();
  }

  /** Reads further rows, or tries again after a failure. */
  extend(prefix: string): void {
    const level = this.#levels.get(prefix);
    if (level?.state === 'ready') void this.#load(prefix, level.cursor !== null);
  }

  /** Reads all open levels again, each as far as it is shown. */
  refresh(): void {
    for (const prefix of new Set([this.#root, ...this.#levels.keys()])) void this.#load(prefix, false);
  }

  async #load(prefix: string, goesOn: boolean): Promise<void> {
    const level: Level = { rows: [], cursor: undefined, ...this.#levels.get(prefix), state: 'loading', problem: '' };
    this.#levels.set(prefix, level);
    this.#onChange();
    let { rows, cursor } = goesOn ? level : { rows: [], cursor: undefined };
    const wanted = Math.max(rows.length + ROWS_PER_STEP, level.rows.length);
    try {
      // A later load, or closing the folder, ends this one.
      while (cursor !== null && rows.length < wanted && this.#levels.get(prefix) === level) {
        const page: TreeLevel = await this.#read(prefix, cursor);
        rows = [...rows, ...page.rows.map((row) => ({ ...row, name: byteTextOfKey(row) }))];
        cursor = page.cursor;
        level.state = page.isBuilding ? 'building' : 'loading';
        if (cursor === null || rows.length >= level.rows.length) Object.assign(level, { rows, cursor });
        this.#onChange();
      }
    } catch (error) {
      level.problem = messageOf(error);
    }
    level.state = 'ready';
    this.#onChange();
  }
}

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

/** The selected key as it is now, and the folders that lead to it. */
export interface Selected {
  readonly folders: readonly string[];
  readonly row: TreeRow;
}

/** Stands for the prefix of the top level. */
export const TOP = '';
const ROWS_PER_STEP = 100;

/** Reads the top level as the rows below each of the `roots`, one after the other. */
export function withRoots(roots: readonly string[], read: ReadPage): ReadPage {
  return async (prefix, cursor) => {
    if (prefix !== TOP) return read(prefix, cursor);
    const [at, inRoot]: [number, string | null] = JSON.parse(cursor ?? '[0,null]');
    const page = await read(roots[at] as string, inRoot ?? undefined);
    const next = page.cursor === null ? at + 1 : at;
    return { ...page, cursor: next === roots.length ? null : JSON.stringify([next, page.cursor]) };
  };
}

/** The folders that lead to a key, from the top down. Undefined if it is below none of the `roots`. */
export function foldersOf(name: string, roots: readonly string[], delimiter: string): string[] | undefined {
  const root = roots.find((one) => name.startsWith(one));
  if (root === undefined) return undefined;
  const steps = delimiter === '' ? [] : name.slice(root.length).split(delimiter).slice(0, -1);
  return steps.map((_, at) => root + steps.slice(0, at + 1).join(delimiter) + delimiter);
}

/** The open levels of a tree of keys, by their prefixes. */
export class TreeLevels {
  readonly #read: ReadPage;
  readonly #onChange: () => void;
  readonly #levels = new Map<string, Level>();
  /** No row is older. */
  refreshedAtMs = Date.now();

  constructor(read: ReadPage, onChange: () => void) {
    this.#read = read;
    this.#onChange = onChange;
  }

  /** The visible lines, from the top down. The way to the selected key follows the rows of a level that do not reach it. */
  items(selected: Selected | undefined, parent: string = TOP, depth = 0): TreeItem[] {
    const level = this.#levels.get(parent);
    if (level === undefined) return [];
    const place = { depth, parent, level };
    const itemsOf = (row: TreeRow): TreeItem[] => {
      if (row.type === 'folder')
        return [
          { ...place, id: `folder ${row.name}`, row, isOpen: this.#levels.has(row.name) },
          ...this.items(selected, row.name, depth + 1),
        ];
      const current = row.name === selected?.row.name ? selected.row : row;
      return current.type === 'none' ? [] : [{ ...place, id: `key ${row.name}`, row: current }];
    };
    const items = level.rows.flatMap(itemsOf);
    const step = selected && level.cursor !== undefined && stepTo(selected, parent, depth);
    const way = step && !level.rows.some(({ name }) => name === step.name) ? itemsOf(step) : [];
    const isWhole = level.cursor === null && level.problem === '' && items.length + way.length > 0;
    return [...items, ...(isWhole ? [] : [{ ...place, id: `end ${parent} ${level.rows.length}` }]), ...way];
  }

  open(prefix: string): void {
    if (!this.#levels.has(prefix)) void this.#load(prefix, false);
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
    this.refreshedAtMs = Date.now();
    for (const prefix of new Set([TOP, ...this.#levels.keys()])) void this.#load(prefix, false);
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

/** The row of a level that is the selected key, or leads to it. */
function stepTo({ folders, row }: Selected, parent: string, depth: number): TreeRow | undefined {
  if (row.type === 'none' || parent !== [TOP, ...folders][depth]) return undefined;
  const name = folders[depth];
  return name === undefined ? row : { key: name, name, type: 'folder' };
}

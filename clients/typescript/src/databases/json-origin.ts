import { jsonParts } from '@memdb/protocol';
import { type Shape, shapeOfJson } from './json-shape.js';

/** A part of a value before an update: what the program's function got, and the JSON from which the schema has made it. */
export interface Origin {
  /** Undefined for a part that the schema hides. */
  readonly read: Shape | undefined;
  /** Undefined for a part that the schema has supplied. */
  readonly stored: string | undefined;
}

/** The origin of an element. If it `isInDoubt`, the element may also be a new one that resembles it. */
export interface Match {
  readonly origin: Origin;
  readonly isInDoubt?: true;
}

/** The JSON of an element's fields. */
type Row = ReadonlyMap<string, string>;

const ID_NAME = /^(_?id|uuid|key)$/i;

/** The stored fields in their order, and then the supplied ones. */
export function fieldsOf({ read, stored }: Origin): Map<string, Origin> {
  const fields = new Map<string, Origin>();
  if (stored?.startsWith('{') === true)
    for (const { name = '', source } of jsonParts(stored)) fields.set(name, { read: undefined, stored: source });
  for (const [name, field] of read?.fields ?? []) fields.set(name, { read: field, stored: fields.get(name)?.stored });
  return fields;
}

/** Undefined if the schema has left out elements, or added some. */
export function elementsOf({ read, stored }: Origin): Origin[] | undefined {
  const items = read?.items;
  if (stored?.startsWith('[') !== true) return (items ?? []).map((item) => ({ read: item, stored: undefined }));
  const sources = jsonParts(stored).map(({ source }) => source);
  if (items === undefined) return sources.map((source) => ({ read: undefined, stored: source }));
  const shapes = sources.map(shapeOfJson);
  const sourcesBy = (keyOf: (shape: Shape) => string | undefined): Origin[] | undefined => {
    const byKey = new Map(shapes.map((shape, index) => [keyOf(shape), sources[index]]));
    const keys = new Set(items.map(keyOf));
    if (keys.size !== byKey.size || [...keys].some((key) => !byKey.has(key))) return undefined;
    return items.map((item, at) => {
      const isInPlace = at < shapes.length && keyOf(shapes[at] as Shape) === keyOf(item);
      return { read: item, stored: isInPlace ? sources[at] : byKey.get(keyOf(item)) };
    });
  };
  // The schema may have sorted them.
  const label = labelOf(shapes.map(rowOf), () => true);
  const found =
    sourcesBy(({ text }) => text) ??
    (label === undefined ? undefined : sourcesBy(({ fields }) => fields?.get(label)?.text));
  if (found !== undefined || items.length !== sources.length) return found;
  return items.map((item, at) => ({ read: item, stored: sources[at] }));
}

/**
 * Finds the element from which the program's function has made each of `items`; undefined for a new one. An element is known as the
 * same object, as an equal value, by its label, or else by its index.
 */
export function matchElements(items: readonly Shape[], origins: readonly Origin[]): (Match | undefined)[] {
  const matching = new Matching(items, origins);
  const sameObjects = matching.matchSameObjects();
  const rows = origins.map(rowOfOrigin);
  const names = new Set(matching.open.flatMap((at) => [...(items[at]?.fields?.keys() ?? [])]));
  const label = labelOf(rows, (name) => names.has(name));
  const texts = new Set(origins.map(({ read }) => read?.text));
  const mark = ID_NAME.test(label ?? '') ? undefined : betterLabel(items, matching.open, rows, label);
  const isMapped =
    (mark ?? label) === undefined &&
    items.length === origins.length &&
    sameObjects.every(([at, from]) => at === from) &&
    matching.open.some((at) => !texts.has(items[at]?.text));
  if (isMapped)
    matching.matchBy(
      (item, at) => (item.fields ?? item.items) && at,
      (from) => from,
    );
  matching.matchBy(
    ({ text }) => text,
    (from) => origins[from]?.read?.text,
  );
  const name = mark ?? label;
  if (name !== undefined)
    matching.matchBy(
      ({ fields }) => fields?.get(name)?.text,
      (from) => rows[from]?.get(name),
      mark === undefined ? undefined : { isInDoubt: true },
    );
  // Where the function has kept other objects, one with another label and index is new.
  if (!ID_NAME.test(label ?? '')) matching.matchSimilar(rows, label === undefined || sameObjects.length === 0);
  return matching.matches;
}

class Matching {
  readonly matches: (Match | undefined)[];
  readonly #items: readonly Shape[];
  readonly #origins: readonly Origin[];
  /** The indexes of the origins that no item has. */
  readonly #unused: Set<number>;

  constructor(items: readonly Shape[], origins: readonly Origin[]) {
    this.#items = items;
    this.#origins = origins;
    this.matches = items.map(() => undefined);
    this.#unused = new Set(origins.keys());
  }

  /** The indexes of the items without a match. */
  get open(): number[] {
    return [...this.#items.keys()].filter((at) => this.matches[at] === undefined);
  }

  /** Returns the index of each such item, and that of its origin. */
  matchSameObjects(): [number, number][] {
    const indexes = new Map(this.#origins.map(({ read }, from) => [read?.value, from]));
    return this.#items.flatMap(({ value }, at): [number, number][] => {
      const from = typeof value === 'object' && value !== null ? indexes.get(value) : undefined;
      if (from === undefined) return [];
      this.#match(at, from);
      return [[at, from]];
    });
  }

  /** Those with equal keys match in their order. */
  matchBy(
    keyOfItem: (item: Shape, at: number) => unknown,
    keyOfOrigin: (from: number) => unknown,
    doubt?: Pick<Match, 'isInDoubt'>,
  ): void {
    const byKey = new Map<unknown, number[]>();
    for (const from of [...this.#unused].reverse()) {
      const key = keyOfOrigin(from);
      if (byKey.has(key)) byKey.get(key)?.push(from);
      else if (key !== undefined) byKey.set(key, [from]);
    }
    for (const at of this.open) {
      const from = byKey.get(keyOfItem(this.#items[at] as Shape, at))?.pop();
      if (from !== undefined) this.#match(at, from, doubt);
    }
  }

  /** Matches an item with the origin at its index or, if it `mayHaveMoved`, with the one that shares the most fields with it. */
  matchSimilar(rows: readonly Row[], mayHaveMoved: boolean): void {
    const holders = new Map<string, number>();
    if (mayHaveMoved)
      for (const from of this.#unused) for (const field of rows[from] ?? []) holders.set(`${field}`, from);
    for (const at of this.open) {
      const row = [...rowOf(this.#items[at] as Shape)];
      const shared = (from: number): number => row.filter(([name, text]) => rows[from]?.get(name) === text).length;
      const [from] = [at, ...row.flatMap((field) => holders.get(`${field}`) ?? [])]
        .filter((one) => this.#unused.has(one) && shared(one) > 0)
        .sort((one, other) => shared(other) - shared(one));
      if (from !== undefined) this.#match(at, from, { isInDoubt: true });
    }
  }

  #match(at: number, from: number, doubt?: Pick<Match, 'isInDoubt'>): void {
    this.matches[at] = { origin: this.#origins[from] as Origin, ...doubt };
    this.#unused.delete(from);
  }
}

/** The field by which people would tell the elements apart: an id, or else the first text that differs in all of them. */
function labelOf(rows: readonly Row[], isWanted: (name: string) => boolean): string | undefined {
  const isUnique = (name: string): boolean =>
    rows.every((row) => row.has(name)) && new Set(rows.map((row) => row.get(name))).size === rows.length;
  const fields = [...(rows[0] ?? [])].filter(([name]) => isWanted(name));
  const candidates = [
    ...fields.filter(([name]) => ID_NAME.test(name)),
    ...fields.filter(([, text]) => text[0] === '"'),
  ];
  return candidates.map(([name]) => name).find(isUnique);
}

/**
 * A field that leads each open item to an origin of its own, and by which they have more in common than by `label` or else by index.
 * The function has then changed the label, or has moved its copies.
 */
function betterLabel(
  items: readonly Shape[],
  open: readonly number[],
  rows: readonly Row[],
  label: string | undefined,
): string | undefined {
  const copies = open.map((at) => rowOf(items[at] as Shape));
  const originsBy = (name: string): (Row | undefined)[] => {
    const byValue = new Map(rows.map((row) => [row.get(name), row]));
    return copies.map((copy) =>
      byValue.size === rows.length && copy.has(name) ? byValue.get(copy.get(name)) : undefined,
    );
  };
  const sharedWith = (origins: readonly (Row | undefined)[]): number =>
    copies.flatMap((copy, at) => [...copy].filter(([name, text]) => origins[at]?.get(name) === text)).length;
  const least = sharedWith(label === undefined ? open.map((at) => rows[at]) : originsBy(label));
  return [...(copies[0]?.keys() ?? [])].find((name) => {
    const origins = originsBy(name);
    return !origins.includes(undefined) && new Set(origins).size === copies.length && sharedWith(origins) > least;
  });
}

function rowOf({ fields }: Shape): Row {
  return new Map(Array.from(fields ?? [], ([name, { text }]) => [name, text]));
}

/** A function that converts its value back returns the stored names. */
function rowOfOrigin(origin: Origin): Row {
  return new Map(Array.from(fieldsOf(origin), ([name, { read, stored = '' }]) => [name, read?.text ?? stored]));
}

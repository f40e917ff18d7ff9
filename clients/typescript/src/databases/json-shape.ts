import { Buffer } from 'node:buffer';
import { inspect } from 'node:util';

/** A value as it was at one moment, so that it can be compared after the program has changed it. */
export interface Shape {
  readonly value: unknown;
  /** Equal for equal values. It is their JSON if they have one. */
  readonly text: string;
  readonly fields?: ReadonlyMap<string, Shape>;
  readonly items?: readonly Shape[];
}

/** The names and indexes that lead to a part of a value. */
export type Path = readonly (string | number)[];

export interface Part {
  readonly path: Path;
  readonly shape: Shape;
}

/** What two values have at one place. */
export interface Difference {
  readonly path: Path;
  readonly one: Shape | undefined;
  readonly other: Shape | undefined;
}

const WHOLE = { depth: null, maxArrayLength: null, maxStringLength: null } as const;
/** An object with more is taken for a record, whose fields have one schema. */
const [NAMED_OBJECTS_MAX, NAMED_FIELDS_MAX] = [16, 128];

/** `open` has the objects that are not entered again: those around `value`, and each instance of a class. */
export function shapeOf(value: unknown, open: Set<unknown> = new Set()): Shape {
  if (typeof value !== 'object' || value === null) return { value, text: textOfLeaf(value) };
  if (open.has(value)) return { value, text: '<again>' };
  if (ArrayBuffer.isView(value))
    return { value, text: `<${Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('hex')}>` };
  const json = 'toJSON' in value && typeof value.toJSON === 'function' ? value.toJSON() : value;
  const isRecord = Object.prototype.toString.call(json) === '[object Object]';
  if (!isRecord && !Array.isArray(json)) return { value, text: textOfLeaf(json) };
  const isInstance = isRecord && Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value) !== null;
  // Only its getters show what an instance with private fields holds.
  if (isInstance && json === value && Object.keys(value).length === 0)
    return { value, text: `<${inspect(value, { ...WHOLE, showHidden: true, getters: true })}>` };
  open.add(value);
  const shape = isRecord ? shapeOfRecord(json, open) : shapeOfArray(json, open);
  if (!isInstance || json !== value) open.delete(value);
  return { ...shape, value };
}

function shapeOfRecord(record: object, open: Set<unknown>): Omit<Shape, 'value'> {
  const fields = new Map<string, Shape>();
  for (const [name, field] of Object.entries(record)) if (field !== undefined) fields.set(name, shapeOf(field, open));
  return { fields, text: `{${Array.from(fields, ([name, { text }]) => `${JSON.stringify(name)}:${text}`).join()}}` };
}

function shapeOfArray(array: readonly unknown[], open: Set<unknown>): Omit<Shape, 'value'> {
  const items = Array.from(array, (item) => shapeOf(item, open));
  return { items, text: `[${items.map(({ text }) => text).join()}]` };
}

function textOfLeaf(value: unknown): string {
  const isJson = value === null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value);
  return isJson ? JSON.stringify(value) : `<${inspect(value, WHOLE)}>`;
}

export function shapeOfJson(text: string): Shape {
  return shapeOf(JSON.parse(text));
}

export function shapeAt(whole: Shape | undefined, path: Path): Shape | undefined {
  return path.reduce(
    (shape, step) => (typeof step === 'number' ? shape?.items?.[step] : shape?.fields?.get(step)),
    whole,
  );
}

/** Whether `whole` has this part. An element may be at another index, since a schema may sort its arrays. */
export function hasPart(whole: Shape | undefined, { path, shape }: Part): boolean {
  const has = (within: Shape | undefined, depth: number): boolean => {
    const step = path[depth];
    if (step === undefined) return within?.text === shape.text;
    if (typeof step === 'string') return has(within?.fields?.get(step), depth + 1);
    return has(within?.items?.[step], depth + 1) || within?.items?.some((item) => has(item, depth + 1)) === true;
  };
  return has(whole, 0);
}

/** The smallest parts in which two values differ, with what each has there. */
export function differences(one: Shape | undefined, other: Shape | undefined, path: Path = []): Difference[] {
  if (one?.text === other?.text) return [];
  const [fields, otherFields, otherItems] = [one?.fields, other?.fields, other?.items];
  if (fields !== undefined && otherFields !== undefined)
    return [...new Set([...fields.keys(), ...otherFields.keys()])].flatMap((name) =>
      differences(fields.get(name), otherFields.get(name), [...path, name]),
    );
  if (otherItems !== undefined && one?.items?.length === otherItems.length)
    return one.items.flatMap((item, index) => differences(item, otherItems[index], [...path, index]));
  return [{ path, one, other }];
}

/** The fields that `more` has and `less` lacks, at any depth. */
export function extraFields(less: Shape, more: Shape, from: Path = []): Part[] {
  return differences(less, more, from).flatMap(({ path, one, other }) =>
    one === undefined && other !== undefined ? { path, shape: other } : [],
  );
}

/** True only if `extraFields` would find none in `read` beside this parsed JSON. It needs no shapes. Hot path. */
export function addsNoField(parsed: unknown, read: unknown): boolean {
  // Without fields or elements in the JSON, a difference is one of the whole value.
  if (typeof read !== 'object' || read === null || typeof parsed !== 'object' || parsed === null) return true;
  if (Object.getPrototypeOf(read) !== Object.getPrototypeOf(parsed) || 'toJSON' in read) return false;
  if (Array.isArray(read)) return read.every((item, at) => addsNoField((parsed as unknown[])[at], item));
  for (const name in read)
    if (!Object.hasOwn(parsed, name) || !addsNoField(parsed[name as never], read[name as never])) return false;
  return true;
}

/**
 * Groups the parts that one line of a schema describes, such as the `price` of every element of an array or a record. Each group costs
 * validations of the whole value, so their number must not grow with it.
 */
export function columnsOf<Placed extends Pick<Part, 'path'>>(parts: readonly Placed[], depth = 0): Placed[][] {
  const byStep = new Map<string | 0 | undefined, Placed[]>();
  for (const part of parts) {
    const step = part.path[depth];
    const name = typeof step === 'number' ? 0 : step;
    if (byStep.has(name)) byStep.get(name)?.push(part);
    else byStep.set(name, [part]);
  }
  const ended = byStep.get(undefined);
  byStep.delete(undefined);
  const fields = [...byStep.values()];
  const areObjects = fields.every((field) => field.every(({ path }) => path.length > depth + 1));
  const isRecord = fields.length > (areObjects ? NAMED_OBJECTS_MAX : NAMED_FIELDS_MAX);
  const deeper = (isRecord ? [fields.flat()] : fields).flatMap((field) => columnsOf(field, depth + 1));
  return ended === undefined ? deeper : [ended, ...deeper];
}

/** For messages. */
export function nameOf(path: Path): string {
  return path.length === 0 ? 'the value' : JSON.stringify(path.join('.'));
}

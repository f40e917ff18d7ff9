import { isDate } from 'node:util/types';
import { MemDbError } from '@memdb/protocol';
import { type JsonMerge, jsonOf, updateRefusal } from './json-merge.js';
import {
  columnsOf,
  differences,
  extraFields,
  hasPart,
  nameOf,
  type Part,
  type Path,
  type Shape,
  shapeAt,
  shapeOfJson,
} from './json-shape.js';
import { edited } from './json-text.js';

/** A computation that waits only for the promises that it yields, and is resumed with their results. */
export type Steps<Result> = Generator<Promise<unknown>, Result, unknown>;

/** What a read of this JSON returns; undefined if the schema refuses it or, unless it `mayWait`, returns a promise. */
export type TryRead = (text: string, mayWait?: boolean) => Steps<Shape | undefined>;

type Column = readonly Pick<Part, 'path'>[];

/** A value that shows whether the schema looks at a field. */
const PROBE = '{"memdb":"probe"}';

/**
 * The JSON of a value that is about to be stored. A Standard Schema tells nothing about itself, so each edit is tried out, and stays
 * only if the value then reads as it should.
 */
export class JsonDraft {
  text: string;
  /** What a read of `text` returns. */
  read: Shape;
  /** A field whose default cannot be stored, and that would not read the same each time. */
  unsteady: Path | undefined = undefined;
  /** Whether the schema has accepted the value at once. A probe then waits for no promise, which is how zod reports a throw. */
  isSynchronous = false;
  readonly #tryRead: TryRead;

  constructor(text: string, read: Shape, tryRead: TryRead) {
    this.text = text;
    this.read = read;
    this.#tryRead = tryRead;
  }

  /** Stores the defaults that the schema supplies. Constant ones too: two reads in one millisecond take the time for a constant. */
  *storeDefaults(): Steps<void> {
    const unstored = yield* this.#store(this.#absentFields());
    if (unstored.length === 0) return;
    const again = yield* this.#tryRead(this.text);
    // In an array that the schema sorts, a default is read at another index than it is absent.
    const names = new Set(unstored.map(({ path }) => path.at(-1)));
    const varying = differences(this.read, again).find(({ path }) => path.some((step) => names.has(step)));
    this.unsteady = (varying ?? unstored.find(({ shape }) => isDate(shape.value)))?.path;
  }

  /** Finishes the JSON of an update. Throws MemDbError unless it then reads as the function has meant it. */
  *confirm({ unchanged, supplied, changed, dropped, suspects }: Omit<JsonMerge, 'merge'>): Steps<void> {
    yield* this.#store(supplied);
    if (suspects.length !== 0) {
      // A dropped field that is still read may come from its former name, and is no default then.
      const places = new Set(dropped.map(({ path }) => JSON.stringify(path)));
      yield* this.#store(this.#absentFields().filter(({ path }) => !places.has(JSON.stringify(path))));
      yield* this.#dropRenamed(suspects, unchanged);
    }
    yield* this.storeDefaults();
    if (this.unsteady !== undefined)
      throw updateRefusal(`the default of ${nameOf(this.unsteady)} cannot be stored`, UNSTEADY_ADVICE);
    // What the schema computes from other fields follows them.
    const lost = unchanged
      .filter((part) => !hasPart(this.read, part))
      .flatMap(({ path, shape }) => differences(shape, shapeAt(this.read, path), path));
    for (const column of columnsOf(lost))
      if (yield* this.#isTaken(column))
        throw updateRefusal(`${nameOfColumn(column)} would read differently, although the function has not changed it`);
    for (const column of columnsOf(changed.filter((part) => !hasPart(this.read, part))))
      if (!(yield* this.#isTaken(column)))
        throw updateRefusal(
          `the function has changed ${nameOfColumn(column)}, which the schema makes from other fields`,
          'Return those fields, as set takes them.',
        );
  }

  #absentFields(): Part[] {
    return this.read.text === this.text ? [] : extraFields(shapeOfJson(this.text), this.read);
  }

  /** Stores those of these absent fields that the schema takes from the JSON. Returns the ones that would not read back. */
  *#store(fields: readonly Part[]): Steps<Part[]> {
    let unstored: Part[] = [];
    for (const column of columnsOf(fields))
      if ((yield* this.#isTaken(column)) && !(yield* this.#storeColumn(column))) unstored = unstored.concat(column);
    return unstored;
  }

  *#storeColumn(column: readonly Part[]): Steps<boolean> {
    // The other defaults may be generated anew at each read.
    const mayDiffer = new Set([...this.#absentFields(), ...column].map(({ path }) => JSON.stringify(path)));
    const isExpected = ({ path }: Pick<Part, 'path'>): boolean =>
      path.some((_, at) => mayDiffer.has(JSON.stringify(path.slice(0, at + 1))));
    for (const forms of storedFormsOf(column)) {
      const text = edited(
        this.text,
        column.map(({ path }, at) => ({ path, json: forms[at] })),
      );
      const read = yield* this.#tryRead(text);
      if (!read || !column.every((part) => hasPart(read, part)) || !differences(this.read, read).every(isExpected))
        continue;
      [this.text, this.read] = [text, read];
      return true;
    }
    return false;
  }

  /** Removes the stored fields that the schema shows under a name that the function has dropped. */
  *#dropRenamed(suspects: Column, unchanged: readonly Part[]): Steps<void> {
    const without = (column: Column): string =>
      edited(
        this.text,
        column.map(({ path }) => ({ path, json: undefined })),
      );
    if (yield* this.#isUnaffected(yield* this.#tryRead(without(suspects)), [])) return;
    for (const column of columnsOf(suspects)) {
      const text = without(column);
      const read = yield* this.#tryRead(text);
      const isKept = (part: Part): boolean => hasPart(read, part) || !hasPart(this.read, part);
      if (read !== undefined && unchanged.every(isKept) && (yield* this.#differsSteadily(read)))
        [this.text, this.read] = [text, read];
    }
  }

  /** Whether `read` differs from the draft's in a part that is the same at each read. */
  *#differsSteadily(read: Shape): Steps<boolean> {
    const found = differences(this.read, read);
    const again = found.length === 0 ? undefined : yield* this.#tryRead(this.text);
    return found.some(({ path, one }) => shapeAt(again, path)?.text === one?.text);
  }

  /** Whether the schema reads these fields from the JSON, and does not compute them or leave them out. */
  *#isTaken(column: Column): Steps<boolean> {
    const probes = column.map(({ path }) => ({ path, json: PROBE }));
    const probed = yield* this.#tryRead(edited(this.text, probes), !this.isSynchronous);
    const [{ path } = { path: [] }] = column;
    return path.length === 0 || !(yield* this.#isUnaffected(probed, path));
  }

  /** Whether a trial has read at `path` what the draft reads there. A part that depends on the time may equal only a later read. */
  *#isUnaffected(trial: Shape | undefined, path: Path): Steps<boolean> {
    const isAsIn = (read: Shape | undefined): boolean => shapeAt(trial, path)?.text === shapeAt(read, path)?.text;
    return trial !== undefined && (isAsIn(this.read) || isAsIn(yield* this.#tryRead(this.text)));
  }
}

export const UNSTEADY_ADVICE =
  'It would differ at each read. Pass the field, or let the schema accept its default as JSON, as z.coerce.date() does.';

/** The ways to write these fields: as their JSON, and dates also as their milliseconds. */
function storedFormsOf(column: readonly Part[]): string[][] {
  try {
    const forms = [column.map(jsonOf)];
    if (column.every(({ shape }) => isDate(shape.value)))
      forms.push(column.map(({ shape }) => `${Number(shape.value)}`));
    return forms;
  } catch (error) {
    if (error instanceof MemDbError) return [];
    throw error;
  }
}

function nameOfColumn([first]: Column): string {
  return nameOf(first?.path ?? []);
}

import { isDate } from 'node:util/types';
import type { ErrorCodeName } from '@memdb/protocol';
import { MemDbError } from '@memdb/protocol';
import { badArgument } from '../request/failures.js';
import { textOf } from '../request/text.js';
import { JsonDraft, type Steps, type TryRead, UNSTEADY_ADVICE } from './json-draft.js';
import { JsonMerge, jsonOf } from './json-merge.js';
import {
  addsNoField,
  differences,
  nameOf,
  type Part,
  type Path,
  type Shape,
  shapeAt,
  shapeOf,
  shapeOfJson,
} from './json-shape.js';
import { edited, exactJson, parseExactly } from './json-text.js';

/** A schema of zod, valibot, arktype or any other library that follows https://standardschema.dev. */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly '~standard': {
    readonly validate: (value: unknown) => Validation<Output> | Promise<Validation<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

type Validation<Output> =
  { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly SchemaIssue[] };

interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** A value's text, and what a read of that text returns. */
export interface Encoded<Output> {
  readonly text: string;
  readonly value: Output;
}

/** Runs the function of an update on a key's bytes. It returns a promise only if the function or the schema does. */
export type UpdateWork<Result> = (bytes: Uint8Array | undefined) => Encoded<Result> | Promise<Encoded<Result>>;

/** Gets a key's value, or undefined for an absent key, and returns the next one. It may run several times. */
export type Updater<Output, Input> = (value: Output | undefined) => Input | Promise<Input>;

const ISSUES_SHOWN = 3;
const DATE_ADVICE = '. JSON holds a Date as text, so the schema must read it from text, as z.coerce.date() does.';

/** A stored value as the function of an update gets it, and how to store that function's result. */
export interface Opened<Output, Input> {
  readonly value: Output | undefined;
  readonly encode: (next: Input) => Encoded<Output> | Promise<Encoded<Output>>;
}

/**
 * Converts typed values to JSON and back. Each method throws MemDbError, and returns a promise only if the schema does.
 *
 * Invariant: **a value reads the same each time, and an update changes only what its function has changed**.
 */
export class JsonCodec<Output, Input> {
  readonly schema: StandardSchema<Input, Output> | undefined;

  constructor(schema: StandardSchema<Input, Output> | undefined) {
    if (schema !== undefined && typeof schema?.['~standard']?.validate !== 'function')
      throw badArgument('a schema is a Standard Schema, such as z.object({ … }) of zod, or undefined.');
    this.schema = schema;
  }

  /** The JSON that replaces a whole value. The schema judges it as a read will find it, and so may `checkRead`. */
  encode(given: Input, checkRead?: (read: Shape) => void): string | Promise<string> {
    const text = exactJson(given, this.schema !== undefined);
    if (this.schema === undefined) return text;
    const begun = this.#validate(JSON.parse(text));
    const complete = (validation: Validation<Output>): string | Promise<string> => {
      const value = acceptedValueOf(validation, given);
      // The schema may have changed what it was given, so the text is parsed anew.
      if (checkRead === undefined && addsNoField(JSON.parse(text), value)) return text;
      const draft = new JsonDraft(text, shapeOf(value), this.#tryRead);
      draft.isSynchronous = validation === begun;
      return run(this.#withDefaults(draft, checkRead));
    };
    return 'then' in begun ? begun.then(complete) : complete(begun);
  }

  decode(bytes: Uint8Array | undefined): Output | undefined | Promise<Output> {
    return bytes && this.#readStored(parseExactly(bytes).parsed);
  }

  /** Hot path. */
  #readStored(parsed: unknown): Output | Promise<Output> {
    if (this.schema === undefined) return parsed as Output;
    const begun = this.#validate(parsed);
    return 'then' in begun ? begun.then(storedValueOf) : storedValueOf(begun);
  }

  /** What the function of an update makes of a key's bytes. Throws MemDbError at once if `change` is no function. */
  updateBy(change: Updater<Output, Input>): UpdateWork<Output> {
    if (typeof change !== 'function')
      throw badArgument('update takes a function, such as (value) => ({ ...value, isPaid: true }).');
    return (bytes) =>
      after(this.open(bytes), (opened) =>
        after(change(opened.value), (next) => {
          if (next === undefined)
            throw badArgument("update's function has returned nothing: return the next value, or throw to write none.");
          return opened.encode(next);
        }),
      );
  }

  /** Whether `value`, which `decode` has made of these bytes, is no longer what is stored. */
  hasChanged(bytes: Uint8Array, value: Output): boolean {
    return this.schema !== undefined && differences(shapeOfJson(textOf(bytes).trim()), shapeOf(value)).length !== 0;
  }

  /** The stored fields to which the schema has given other values in reading. A date is stored again as it was. */
  convertedParts(bytes: Uint8Array, value: Output): Part[] {
    const at = (path: Path): unknown => path.reduce<unknown>((whole, name) => Object(whole)[name], value);
    return differences(shapeOfJson(textOf(bytes).trim()), shapeOf(value)).flatMap(({ path, one, other }) =>
      one === undefined || other === undefined || isDate(at(path)) ? [] : { path, shape: other },
    );
  }

  /** Begins an update of the value with these bytes. */
  open(bytes: Uint8Array | undefined): Opened<Output, Input> | Promise<Opened<Output, Input>> {
    const stored = bytes && parseExactly(bytes);
    return after(stored && this.#readStored(stored.parsed), (value): Opened<Output, Input> => {
      const isLossless = stored === undefined || (this.schema === undefined && JSON.stringify(value) === stored.text);
      const merge = isLossless ? undefined : new JsonMerge(shapeOf(value), stored.text);
      return {
        value,
        encode: (next) =>
          this.schema === undefined ? updatedWithoutSchema(next, merge) : run(this.#updated(next, merge)),
      };
    });
  }

  *#withDefaults(draft: JsonDraft, checkRead: ((read: Shape) => void) | undefined): Steps<string> {
    checkRead?.(draft.read);
    yield* draft.storeDefaults();
    if (draft.unsteady !== undefined)
      throw badArgument(`the default of ${nameOf(draft.unsteady)} cannot be stored. ${UNSTEADY_ADVICE}`);
    return draft.text;
  }

  *#updated(next: Input, merge: JsonMerge | undefined): Steps<Encoded<Output>> {
    const shape = shapeOf(next);
    const text = merge?.merge(shape) ?? exactJson(next, true);
    const whole = merge?.edits.length ? wholeJson(next) : undefined;
    try {
      return yield* this.#merged(text, next, merge, whole);
    } catch (error) {
      if (!(error instanceof MemDbError) || whole === undefined) throw error;
      // The stored JSON may be of an old version. If it can, the new one keeps the fields that the schema hides.
      const outdated = differences(shapeOfJson(text), shapeOfJson(whole)).flatMap(({ path, other }) =>
        other === undefined ? [] : { path, json: other.text },
      );
      for (const upgraded of new Set([edited(text, outdated), whole])) {
        const read = yield* this.#tryRead(JSON.parse(upgraded));
        if (read && differences(shape, read).length === 0) return { text: upgraded, value: read.value as Output };
      }
      throw error;
    }
  }

  *#merged(text: string, next: Input, merge: JsonMerge | undefined, whole: string | undefined): Steps<Encoded<Output>> {
    const supplied = merge?.supplied ?? [];
    const read = supplied.length === 0 ? undefined : yield* this.#tryRead(JSON.parse(text));
    // A field that had a default may be required now, as in another member of a union.
    const draft = read
      ? new JsonDraft(text, read, this.#tryRead)
      : yield* this.#draftOf(
          edited(
            text,
            supplied.map((part) => ({ path: part.path, json: jsonOf(part) })),
          ),
          next,
        );
    yield* draft.confirm(merge ?? NOTHING_MERGED);
    yield* draft.confirmEdits(merge?.edits ?? [], whole);
    return { text: draft.text, value: draft.read.value as Output };
  }

  *#draftOf(text: string, given: Input): Steps<JsonDraft> {
    const value = acceptedValueOf(yield* settled(this.#validate(JSON.parse(text))), given);
    return new JsonDraft(text, shapeOf(value), this.#tryRead);
  }

  readonly #tryRead: TryRead = (parsed, mayWait = true) => this.#trial(parsed, mayWait);

  /** A schema may refuse a trial by throwing. */
  *#trial(parsed: unknown, mayWait: boolean): Steps<Shape | undefined> {
    try {
      const begun = this.#validate(parsed);
      if ('then' in begun && !mayWait) return void begun.then(undefined, () => {});
      const validation = yield* settled(begun);
      return validation.issues ? undefined : shapeOf(validation.value);
    } catch {
      return undefined;
    }
  }

  #validate(parsed: unknown): Validation<Output> | Promise<Validation<Output>> {
    return this.schema?.['~standard'].validate(parsed) ?? { value: parsed as Output };
  }
}

function storedValueOf<Output>(validation: Validation<Output>): Output {
  if (validation.issues) throw mismatchError(validation.issues, 'wrong-type', 'The stored value');
  return validation.value;
}

function acceptedValueOf<Output>(validation: Validation<Output>, given: unknown): Output {
  if (validation.issues)
    throw mismatchError(validation.issues, 'bad-request', 'Nothing was stored, since the value', given);
  return validation.value;
}

function mismatchError(all: readonly SchemaIssue[], code: ErrorCodeName, subject: string, given?: unknown): MemDbError {
  const issues = [...all].slice(0, ISSUES_SHOWN);
  const advice = issues.some((issue) => isDate(shapeAt(shapeOf(given), pathOf(issue))?.value)) ? DATE_ADVICE : '';
  const message = `${subject} does not match the schema: ${issues.map(issueText).join('; ')}${advice}`;
  return new MemDbError(code, message, { cause: all });
}

const NOTHING_MERGED = { unchanged: [], supplied: [], changed: [], dropped: [], suspects: [] };

/** Undefined if JSON cannot hold it. */
function wholeJson(value: unknown): string | undefined {
  try {
    return exactJson(value, true);
  } catch {
    return undefined;
  }
}

function updatedWithoutSchema<Output>(next: unknown, merge: JsonMerge | undefined): Encoded<Output> {
  const whole = exactJson(next, false);
  return { text: merge?.merge(shapeOf(next)) ?? whole, value: JSON.parse(whole) };
}

/** Like `await`, but it goes on at once with what is no promise. Hot path. */
function after<Value, Result>(
  value: Value | Promise<Value>,
  goOn: (value: Value) => Result | Promise<Result>,
): Result | Promise<Result> {
  return isThenable(value) ? Promise.resolve(value).then(goOn) : goOn(value);
}

export function isThenable<Value>(value: Value | Promise<Value>): value is Promise<Value> {
  return typeof (value as Promise<Value> | undefined)?.then === 'function';
}

function* settled<Output>(validation: Validation<Output> | Promise<Validation<Output>>): Steps<Validation<Output>> {
  return 'then' in validation ? ((yield validation) as Validation<Output>) : validation;
}

/** Returns a promise only if the steps wait for one. */
function run<Result>(steps: Steps<Result>, step = steps.next()): Result | Promise<Result> {
  if (step.done) return step.value;
  return step.value.then(
    (result) => run(steps, steps.next(result)),
    (error) => run(steps, steps.throw(error)),
  );
}

function pathOf({ path = [] }: SchemaIssue): Path {
  const keys = Array.from(path, (part) => (typeof part === 'object' ? part.key : part));
  return keys.map((key) => (typeof key === 'number' ? key : String(key)));
}

function issueText(issue: SchemaIssue): string {
  const place = pathOf(issue).join('.');
  return place === '' ? issue.message : `${place}: ${issue.message}`;
}

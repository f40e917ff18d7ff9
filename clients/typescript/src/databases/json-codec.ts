import { isUtf8 } from 'node:buffer';
import type { ErrorCodeName } from '@memdb/protocol';
import { inexactNumber, MemDbError } from '@memdb/protocol';
import { badArgument } from '../request/failures.js';
import { textOf } from '../request/text.js';

/** A schema of zod, valibot, arktype or any other library that follows https://standardschema.dev. */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly '~standard': {
    readonly validate: (value: unknown) => Validation<Output> | Promise<Validation<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

type Validation<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** A value's text, and what a read of that text returns. */
export interface Encoded<Output> {
  readonly text: string;
  readonly value: Output;
}

const ISSUES_SHOWN = 3;

/** Converts typed values to JSON and back. Each method throws MemDbError, and returns a promise only if the schema does. */
export class JsonCodec<Output, Input> {
  readonly #schema: StandardSchema<Input, Output> | undefined;

  constructor(schema: StandardSchema<Input, Output> | undefined) {
    if (schema !== undefined && typeof schema?.['~standard']?.validate !== 'function')
      throw badArgument('json takes a Standard Schema, such as z.object({ … }) of zod, or nothing.');
    this.#schema = schema;
  }

  /** The schema judges the value as a read will find it. */
  encode(given: Input): Encoded<Output> | Promise<Encoded<Output>> {
    const text = exactJson(given, this.#schema !== undefined);
    return this.#validate(JSON.parse(text), 'bad-request', 'Nothing was stored, since the value', (value) => ({
      text,
      value,
    }));
  }

  decode(bytes: Uint8Array | undefined): Output | undefined | Promise<Output> {
    return bytes && this.#validate(parseExactly(bytes), 'wrong-type', 'The stored value', (value) => value);
  }

  #validate<Result>(
    parsed: unknown,
    code: ErrorCodeName,
    subject: string,
    finish: (value: Output) => Result,
  ): Result | Promise<Result> {
    const judge = (validation: Validation<Output>): Result => {
      if (validation.issues === undefined) return finish(validation.value);
      const issues = [...validation.issues].slice(0, ISSUES_SHOWN).map(issueText).join('; ');
      throw new MemDbError(code, `${subject} does not match the schema: ${issues}`, { cause: validation.issues });
    };
    const validation = this.#schema?.['~standard'].validate(parsed) ?? { value: parsed as Output };
    return 'then' in validation ? validation.then(judge) : judge(validation);
  }
}

function issueText({ message, path = [] }: SchemaIssue): string {
  const place = Array.from(path, (part) => String(typeof part === 'object' ? part.key : part)).join('.');
  return place === '' ? message : `${place}: ${message}`;
}

function parseExactly(bytes: Uint8Array): unknown {
  const text = textOf(bytes).trimStart();
  let parsed: unknown;
  try {
    parsed = JSON.parse(isUtf8(bytes) ? text : '');
  } catch (cause) {
    throw new MemDbError('wrong-type', 'The stored value is not JSON; read it with get or getBytes.', { cause });
  }
  const inexact = inexactNumber(text);
  if (inexact === undefined) return parsed;
  throw new MemDbError(
    'wrong-type',
    `The stored value has the number ${inexact}, which JavaScript would round; read it with get.`,
  );
}

/** Refuses what would come back as something else. With a schema, which can convert it back, a value such as a date may have `toJSON`. */
function exactJson(given: unknown, allowsToJson: boolean): string {
  function check(this: Record<string, unknown>, name: string, converted: unknown): unknown {
    const value = allowsToJson && converted !== null ? converted : this[name];
    const type = Object.prototype.toString.call(value).slice('[object '.length, -1);
    const isLeftOut = value === undefined && given !== undefined && !Array.isArray(this);
    const isPlain = ['Object', 'Array', 'String', 'Boolean', 'Null'].includes(type) || Number.isFinite(value);
    if (isLeftOut || (isPlain && value === converted)) return converted;
    const what = value === undefined || typeof value === 'number' ? String(value) : `this ${type}`;
    throw badArgument(
      `JSON cannot hold ${what}${name && ` in ${JSON.stringify(name)}`}; convert it to text, a number, an array or a plain object.`,
    );
  }
  try {
    return JSON.stringify(given, check);
  } catch (error) {
    throw error instanceof MemDbError ? error : badArgument(`JSON cannot hold the value: ${(error as Error).message}`);
  }
}

import { inexactNumber, jsonParts, textOfUtf8 } from '@memdb/protocol';
import { BATCH_OPERATIONS_MAX, JSON_COMMAND_ITEMS_MAX, JSON_FIELD_ITEMS_MAX, JSON_VALUE_ITEMS_MAX } from '../limits.js';
import { type ApiError, badRequest } from './problem.js';

/** The limits that a route puts on its JSON body, checked before schema validation. */
export interface JsonLimits {
  /** Limit on the total number of array items and object members, at any depth. */
  readonly itemsMax: number;
  /** Limit on the number of array items or object members at the top level. */
  readonly outerItemsMax: number;
  /**
   * Which parts must survive `JSON.parse` without loss: all, only top-level names and strings, or none. The route
   * takes the other parts from the source text.
   */
  readonly exact: 'all' | 'outer' | 'none';
  readonly advice: string;
}

const BATCH_ADVICE = `A batch has at most ${BATCH_OPERATIONS_MAX} operations.`;
const COMMAND_LIMITS = { itemsMax: JSON_COMMAND_ITEMS_MAX, exact: 'none' } as const;

export const JSON_LIMITS = {
  fields: { itemsMax: JSON_FIELD_ITEMS_MAX, outerItemsMax: BATCH_OPERATIONS_MAX, exact: 'all', advice: BATCH_ADVICE },
  value: {
    ...{ itemsMax: JSON_VALUE_ITEMS_MAX, outerItemsMax: BATCH_OPERATIONS_MAX, exact: 'outer' },
    advice: 'Send a larger value as the body of PUT /v1/kv/{key}.',
  },
  job: {
    ...{ itemsMax: JSON_VALUE_ITEMS_MAX, outerItemsMax: BATCH_OPERATIONS_MAX, exact: 'outer' },
    advice: 'Store large data under a key, and give the job that key.',
  },
  query: { itemsMax: 100, outerItemsMax: 100, exact: 'outer', advice: 'An index has up to eight fields.' },
  command: { ...COMMAND_LIMITS, outerItemsMax: JSON_COMMAND_ITEMS_MAX, advice: 'Split the command.' },
  commands: { ...COMMAND_LIMITS, outerItemsMax: BATCH_OPERATIONS_MAX, advice: 'Send fewer commands at once.' },
} as const satisfies Record<string, JsonLimits>;

/** The deepest JSON nesting that any request schema needs. Deeper bodies are rejected, to bound validation work. */
const FIELD_DEPTH_MAX = 5;
const BYTE_ORDER_MARK = '\ufeff';

/** Parses a JSON body. Throws ApiError if parsing would lose data, such as digits, or take too much memory. */
export function readJson(bytes: Uint8Array, form: JsonLimits): { readonly text: string; readonly parsed: unknown } {
  const decoded = textOfUtf8(bytes);
  if (decoded === undefined) {
    throw badRequest('JSON must be UTF-8. Send other bytes in base64, or as the body of PUT /v1/kv/{key}.');
  }
  const text = decoded.startsWith(BYTE_ORDER_MARK) ? decoded.slice(1) : decoded;
  checkItemCount(text, form);
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch {
    throw badRequest('Malformed JSON in request body.');
  }
  if (form.exact !== 'none') checkLosslessParse(text, form.exact, 1);
  return { text, parsed };
}

/** Throws ApiError if unparsed JSON text has too many items, which it counts by commas and opening brackets. */
function checkItemCount(text: string, { itemsMax, outerItemsMax, advice }: JsonLimits): void {
  let items = 0;
  let outerItems = 0;
  let depth = 0;
  for (let at = 0; at < text.length; at++) {
    const character = text[at];
    if (character === '"') {
      for (at++; at < text.length && text[at] !== '"'; at++) if (text[at] === '\\') at++;
    } else if (character === ']' || character === '}') depth--;
    else if (character === ',' || character === '[' || character === '{') {
      if (character !== ',') depth++;
      if (++items > itemsMax) throw tooManyItemsError(`${itemsMax} items`, advice);
      if (depth === 1 && ++outerItems > outerItemsMax)
        throw tooManyItemsError(`${outerItemsMax} items at its top`, advice);
    }
  }
}

function tooManyItemsError(limit: string, advice: string): ApiError {
  return badRequest(`The JSON of this request has at most ${limit}. ${advice}`);
}

function checkLosslessParse(json: string, exact: 'all' | 'outer', depth: number): void {
  if (depth > FIELD_DEPTH_MAX) throw badRequest('The JSON of this request is nested deeper than its fields are.');
  const names = new Set<string>();
  for (const { name, source } of jsonParts(json)) {
    if (name !== undefined) {
      if (names.has(name))
        throw badRequest(`The field ${JSON.stringify(name.slice(0, 100))} is given twice; keep one.`);
      names.add(checkedText(name));
    }
    if (source.startsWith('"')) {
      // The text is UTF-8, so only an escape can be a lone surrogate.
      if (/\\ud/i.test(source)) checkedText(JSON.parse(source) as string);
    } else if (exact === 'outer') continue;
    else if (/^[[{]/.test(source)) checkLosslessParse(source, exact, depth + 1);
    else if (/^[-\d]/.test(source) && !parsesLosslessly(source)) {
      throw badRequest(`The number ${source.slice(0, 100)} loses digits in JSON: send it as text, in quotes.`);
    }
  }
}

/** Whether a number parses without loss. Beyond 2^53 it is used as a 64-bit integer, so every digit must survive. */
function parsesLosslessly(number: string): boolean {
  if (Math.abs(Number(number)) <= Number.MAX_SAFE_INTEGER) return inexactNumber(number) === undefined;
  return /^-?\d{1,20}$/.test(number) && BigInt(number) === BigInt(Number(number));
}

/** Throws ApiError for text that UTF-8 cannot encode. */
export function checkedText(text: string): string {
  if (text.isWellFormed()) return text;
  throw badRequest('Text cannot have half of a surrogate pair, such as "\\ud800". Send such data as bytes.');
}

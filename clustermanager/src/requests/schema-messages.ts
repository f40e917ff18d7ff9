import type { z } from 'zod';

const NOUN_BY_TYPE: Readonly<Record<string, string>> = {
  string: 'text in quotes',
  number: 'a number',
  int: 'a whole number',
  boolean: 'true or false',
  array: 'a JSON array',
  object: 'a JSON object',
  record: 'a JSON object',
};
const UNIT_BY_ORIGIN: Readonly<Record<string, string>> = { string: 'character', array: 'item' };

/**
 * Says what a field of a request must be, where its schema has no message of its own. It never repeats the value,
 * which may be a secret.
 */
export function schemaMessage(issue: z.core.$ZodRawIssue): string {
  switch (issue.code) {
    case 'invalid_type':
      return mustBe(NOUN_BY_TYPE[issue.expected] ?? `of the type ${issue.expected}`, issue.input);
    case 'invalid_value':
      return mustBe(oneOf(issue.values), issue.input);
    case 'invalid_union':
      return 'options' in issue && Array.isArray(issue.options) ? `it must be ${oneOf(issue.options)}` : MALFORMED;
    case 'too_small':
      return boundText('at least', issue.minimum, issue.origin);
    case 'too_big':
      return boundText('at most', issue.maximum, issue.origin);
    case 'invalid_key':
      return 'a key must not be empty';
    default:
      return MALFORMED;
  }
}

const MALFORMED = 'it does not have the form that /openapi.json describes';

function mustBe(wanted: string, given: unknown): string {
  return given === undefined ? `it is missing, and must be ${wanted}` : `it must be ${wanted}`;
}

function oneOf(values: readonly unknown[]): string {
  return values.length === 1 ? String(values[0]) : `one of ${values.join(', ')}`;
}

function boundText(side: string, bound: number | bigint, origin: string): string {
  const unit = UNIT_BY_ORIGIN[origin];
  return unit === undefined
    ? `it must be ${side} ${bound}`
    : `it must have ${side} ${bound} ${unit}${bound === 1 ? '' : 's'}`;
}

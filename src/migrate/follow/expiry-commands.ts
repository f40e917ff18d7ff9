import { textOf, type Word, type Words } from '../replies.js';

/** Rewrites the commands of a source that set expiries, so that MemDB gets the time that `hold` returns for each. */

export interface ExpiryContext {
  /** Notes the expiry of the key, or of a field, and returns the one to store. */
  readonly hold: (field: string | undefined, expiresAtMs: number) => number;
  /** Notes that the key has a new value without an expiry. */
  readonly onReplaced: () => void;
  /** The time from which a time to live counts. Redis sends such times up to its version 6. */
  readonly startMs: () => number;
}

/** The unit of each option and command, and whether it is a point in time. */
const FORMS: Readonly<Record<string, readonly [unitMs: number, isAbsolute: boolean]>> = {
  ex: [1000, false],
  px: [1, false],
  exat: [1000, true],
  pxat: [1, true],
};
const FORM_OF_COMMAND: Readonly<Record<string, string>> = {
  expire: 'ex',
  pexpire: 'px',
  expireat: 'exat',
  pexpireat: 'pxat',
};

const lower = (word: Uint8Array | undefined): string => textOf(word).toLowerCase();

function timeOf(form: string, word: Uint8Array, { startMs }: ExpiryContext): number {
  const [unitMs, isAbsolute] = FORMS[form];
  return Number(textOf(word)) * unitMs + (isAbsolute ? 0 : Math.ceil(startMs()));
}

/**
 * The commands to run in the place of one; undefined if it sets no expiry, and none if it cannot be rewritten. A source
 * sends only commands that had an effect, so their conditions held, and are dropped.
 */
export function withHeldExpiries(
  name: string,
  args: readonly Uint8Array[],
  context: ExpiryContext,
): Words[] | undefined {
  const [key] = args;
  const { hold } = context;
  if (name === 'set' || name === 'setex' || name === 'psetex') {
    const [value, form, time] =
      name === 'set' ? optionsOfSet(args) : [args[2], name === 'setex' ? 'ex' : 'px', args[1]];
    if (form === 'keepttl') return [['set', key, value, form]];
    if (form !== undefined) return [['set', key, value, 'pxat', hold(undefined, timeOf(form, time, context))]];
    context.onReplaced();
    return [['set', key, value]];
  }
  if (Object.hasOwn(FORM_OF_COMMAND, name))
    return [['pexpireat', key, hold(undefined, timeOf(FORM_OF_COMMAND[name], args[1], context))]];
  if (name === 'hsetex') return setFields(args, context);
  if (!name.startsWith('h') || !Object.hasOwn(FORM_OF_COMMAND, name.slice(1))) return undefined;
  // A condition may have held for only some of the fields.
  if (lower(args[2]) !== 'fields') return [];
  return expireFields(key, args.slice(4), timeOf(FORM_OF_COMMAND[name.slice(1)], args[1], context), context);
}

function optionsOfSet(args: readonly Uint8Array[]): [value: Uint8Array, form: string | undefined, time: Uint8Array] {
  for (let at = 2; at < args.length; at++) {
    const option = lower(args[at]);
    if (option === 'keepttl' || Object.hasOwn(FORMS, option)) return [args[1], option, args[at + 1]];
    // IFEQ and its like have a value.
    if (option.startsWith('if')) at++;
  }
  return [args[1], undefined, args[1]];
}

function setFields([key, ...rest]: readonly Uint8Array[], context: ExpiryContext): Words[] {
  const fieldsAt = rest.findIndex((word) => lower(word) === 'fields');
  const [options, pairs] = [rest.slice(0, fieldsAt).map(lower), rest.slice(fieldsAt + 2)];
  // Redis takes options after the fields too.
  if (pairs.length !== 2 * Number(textOf(rest[fieldsAt + 1]))) return [];
  if (options.includes('keepttl')) return [['hsetex', key, 'keepttl', 'fields', pairs.length / 2, ...pairs]];
  const formAt = options.findIndex((option) => Object.hasOwn(FORMS, option));
  const set: Word[] = ['hset', key, ...pairs];
  if (formAt === -1) return [set];
  const fields = pairs.filter((_, at) => at % 2 === 0);
  return [set, ...expireFields(key, fields, timeOf(options[formAt], rest[formAt + 1], context), context)];
}

function expireFields(key: Uint8Array, fields: readonly Uint8Array[], atMs: number, { hold }: ExpiryContext): Words[] {
  return fields.map((field) => ['hpexpireat', key, hold(textOf(field), atMs), 'fields', 1, field]);
}

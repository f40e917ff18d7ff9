import {
  decodeParts,
  encodeIsoDate,
  encodePart,
  type KeyPart,
  SEPARATOR,
} from '@memdb/client/parts/request/part-text.js';
import { byteTextOf, readableBytes, textOfBytes } from './byte-text.js';
import { showText } from './format.js';

// Names as people read and type them: `keyOf('user', 42)` is `user › 42`. The stored names are byte text.

const INTEGER = /^(0|-?[1-9]\d*)$/;
const DATE_START = /^\d{4}-[\dT:.Z-]*$/;
const NEEDS_QUOTES = /^$|^\s|\s$|[:›"\\\p{Cc}\p{Bidi_Control}]/u;
/** A quoted string, a date, or other text; and what separates it from the next. */
const TYPED_PART = /("(?:[^"\\]|\\.)*"|\d{4}-\d\d-\d\dT[\d:.]*Z?|[^:›]*?)(:|\s*›\s*|$)/gsy;
/** Each spelling costs a request. */
const SPELLINGS_MAX = 16;

/** A name on one line, without its first `hidden` bytes. */
export function showName(name: string, hidden = 0): string {
  const rest = name.slice(hidden);
  const shown = showParts(rest, name.slice(0, hidden).endsWith(SEPARATOR)) ?? readableBytes(rest);
  return showText(shown).replaceAll('\n', '\\n').replaceAll('\t', '\\t');
}

/** A name as a search field takes it. */
export function typedName(name: string): string {
  const shown = showParts(name, false);
  return shown === undefined ? name : byteTextOf(shown);
}

/** The name that the user means by this text. Only a `›` makes it one with parts. */
export function nameOfTyped(typed: string): string {
  return typed.includes('›') ? (spellingsOfPrefix(byteTextOf(typed))[0] as string) : byteTextOf(typed);
}

/**
 * The stored prefixes that a search may mean, the likeliest first: `user:42` may be that text, or `keyOf('user', 42)`, or
 * `keyOf('user', '42')`. None of them begins with another. People who know Redis end a prefix with a star.
 */
export function spellingsOf(search: string): string[] {
  return spellingsOfPrefix(search.replace(/\*$/, ''));
}

function spellingsOfPrefix(prefix: string): string[] {
  const text = textOfBytes(prefix);
  if (text === undefined) return [prefix];
  const typed = [...text.matchAll(TYPED_PART)];
  const parts = typed.slice(0, typed.findIndex(([, , separator]) => separator === '') + 1);
  const arrow = parts.findIndex(([, , separator]) => separator !== ':');
  // Plain text, such as the prefix of an application, may stand before the first part.
  const withParts = parts.slice(0, arrow + 1).flatMap(({ index }, at) => {
    if (text.includes('›') && at < arrow) return [];
    const choices = parts.slice(at).map(([, part = ''], after, { length }) => textsOfPart(part, after === length - 1));
    return combinations(choices).map((rest) => byteTextOf(text.slice(0, index) + rest));
  });
  const all = [...new Set(text.includes('›') ? [...withParts, prefix] : [prefix, ...withParts])];
  return all.filter((one) => !all.some((other) => other !== one && one.startsWith(other))).slice(0, SPELLINGS_MAX);
}

/** Undefined for a name without parts. */
function showParts(name: string, isAfterSeparator: boolean): string | undefined {
  if (!isAfterSeparator && !name.includes(SEPARATOR)) return undefined;
  const text = textOfBytes(name);
  if (text === undefined) return undefined;
  const start = isAfterSeparator ? 0 : text.lastIndexOf(':', text.indexOf(SEPARATOR)) + 1;
  const parts = decodeParts(text.slice(start));
  return parts && `${text.slice(0, start)}${parts.map(showPart).join(' › ')}${text.endsWith(SEPARATOR) ? ' ›' : ''}`;
}

function showPart(part: KeyPart): string {
  if (typeof part !== 'string') return part instanceof Date ? part.toISOString() : `${part}`;
  return NEEDS_QUOTES.test(part) || INTEGER.test(part) || isDate(part) ? JSON.stringify(part) : part;
}

/** The last part of a search may be only the beginning of one. */
function textsOfPart(typed: string, isLast: boolean): string[] {
  if (typed === '' && isLast) return [''];
  const unquoted = unquote(typed);
  const [asString, asInteger] = [encodePart(unquoted ?? typed), INTEGER.test(typed) && encodePart(BigInt(typed))];
  const asDate = DATE_START.test(typed) && encodeIsoDate(typed);
  const texts = isDate(typed) ? [asDate, asString] : [asInteger, asString, isLast && asDate];
  return texts.filter((text) => typeof text === 'string');
}

function isDate(text: string): boolean {
  return DATE_START.test(text) && new Date(text).toJSON() === text;
}

function unquote(text: string): string | undefined {
  try {
    return text.startsWith('"') ? JSON.parse(text) : undefined;
  } catch {
    return undefined;
  }
}

function combinations(choices: readonly (readonly string[])[]): readonly string[] {
  return choices.reduce((begun, texts) =>
    begun.flatMap((start) => texts.map((text) => start + SEPARATOR + text)).slice(0, SPELLINGS_MAX),
  );
}

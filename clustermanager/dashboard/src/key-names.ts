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
  const shown =
    (hidden === 0 ? showWhole(name) : showParts(rest, name.slice(0, hidden).endsWith(SEPARATOR))) ??
    readableBytes(rest);
  return showText(shown).replaceAll('\n', '\\n').replaceAll('\t', '\\t');
}

/** A name as a search field takes it. */
export function typedName(name: string): string {
  const shown = showWhole(name);
  return shown === undefined ? name : byteTextOf(shown);
}

/** The name that the user means by this text. Only a `›` makes it one with parts. */
export function nameOfTyped(typed: string): string {
  return byteTextOf(typed.includes('›') ? (spellingsOfText(typed.trim())[0] as string) : typed.trim());
}

/**
 * The stored prefixes that a search may mean, the likeliest first: `user:42` may be that text, or `keyOf('user', 42)`, or
 * `keyOf('user', '42')`. None of them begins with another. People who know Redis end a prefix with a star.
 */
export function spellingsOf(search: string): string[] {
  const text = textOfBytes(search);
  if (text === undefined) return [search.replace(/\*$/, '')];
  const [meant, exact] = [text.trim(), text].map((one) => one.replace(/\*$/, '')) as [string, string];
  const all = [...new Set([...spellingsOfText(meant).slice(0, SPELLINGS_MAX), exact])];
  return all.filter((one) => !all.some((other) => other !== one && one.startsWith(other))).map(byteTextOf);
}

function spellingsOfText(text: string): string[] {
  const typed = [...text.matchAll(TYPED_PART)];
  const pieces = typed.slice(0, typed.findIndex(([, , separator]) => separator === '') + 1);
  const hasArrows = pieces.some(([, , separator]) => separator?.includes('›'));
  const arrow = pieces.findIndex(([, , separator]) => separator !== ':');
  // Plain text, such as the prefix of an application, may stand before the first part.
  const readings = pieces.slice(0, arrow + 1).flatMap(({ index }, at) => {
    const own = pieces.slice(pieces[at]?.[1] === '' && at === arrow && hasArrows ? at + 1 : at);
    return groupingsOf(own, hasArrows).map((parts) => {
      // With arrows, the fewest parts come first, and without them the fewest colons inside of parts.
      const rank = hasArrows ? parts.length - at / pieces.length : own.length - parts.length;
      return { lead: text.slice(0, index), parts, rank };
    });
  });
  const withParts = readings
    .sort((one, other) => one.rank - other.rank)
    .flatMap(({ lead, parts }) =>
      combinations(parts.map((part, at) => textsOfPart(part, at === parts.length - 1))).map((rest) => lead + rest),
    );
  return hasArrows ? [...withParts, text] : [text, ...withParts];
}

/** The ways to make parts of the pieces. An arrow ends a part, and a colon may end one or belong to it. */
function groupingsOf(pieces: readonly RegExpExecArray[], prefersFewParts: boolean): string[][] {
  let groupings: string[][] = [[]];
  for (const [at, [, piece = '']] of pieces.entries()) {
    const extend = (parts: string[]): string[][] => {
      const [split, joined] = [
        [...parts, piece],
        [...parts.slice(0, -1), `${parts.at(-1)}:${piece}`],
      ];
      return pieces[at - 1]?.[2] !== ':' ? [split] : prefersFewParts ? [joined, split] : [split, joined];
    };
    groupings = groupings.flatMap(extend).slice(0, SPELLINGS_MAX);
  }
  return groupings;
}

/** An integer or a date that is a whole name has an arrow before it, which tells it from that text. */
function showWhole(name: string): string | undefined {
  const [part] = (/^#[^:]*$/.test(name) && decodeParts(name)) || [];
  return part === undefined ? showParts(name, false) : `› ${showPart(part)}`;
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

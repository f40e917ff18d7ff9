/**
 * Lossless access to JSON. `JSON.parse` rounds 12345678901234567890 and turns 1e400 into Infinity, so values to be
 * stored are sliced from the source text instead. All functions here need text that `JSON.parse` has accepted.
 */

/** A double holds every number of up to 15 digits without an exponent. V8 would take three times as long with `{15}`. */
const MAY_BE_INEXACT = new RegExp(`\\d${'[\\d.]'.repeat(15)}|\\d[eE]`);

/** A member of an object, or an item of an array. */
export interface JsonPart {
  /** The member's name; undefined for an item of an array. */
  readonly name: string | undefined;
  /** The value's original JSON text, without the white space around it. */
  readonly source: string;
}

/** The members of an object, duplicate names included, or the items of an array, in order. Empty for other values. */
export function jsonParts(json: string): JsonPart[] {
  const parts: JsonPart[] = [];
  let depth = 0;
  let start = 0;
  let name: string | undefined;
  for (let at = 0; at < json.length; at++) {
    const character = json[at];
    if (character === '"') at = findClosingQuote(json, at);
    else if (character === '{' || character === '[') {
      if (++depth === 1) start = at + 1;
    } else if (depth === 1 && character === ':') {
      name = JSON.parse(json.slice(start, at)) as string;
      start = at + 1;
    } else if (character === ',' || character === '}' || character === ']') {
      if (depth === 1) {
        const source = json.slice(start, at).trim();
        if (source !== '') parts.push({ name, source });
        start = at + 1;
      }
      if (character !== ',') depth--;
    }
  }
  return parts;
}

/** Converts a JSON value to the text to store: a string is unquoted, and any other value keeps its JSON source. */
export function storedText(source: string): string {
  return source.startsWith('"') ? (JSON.parse(source) as string) : source;
}

/**
 * Finds the first number in `json` that would lose precision in `JSON.parse` and `JSON.stringify`; undefined if there
 * is none. 0.1 and 6.02e23 are exact in this sense; 9007199254740993 and 1e400 are not.
 */
export function inexactNumber(json: string): string | undefined {
  if (!MAY_BE_INEXACT.test(json)) return undefined;
  const token = /"|\d[\d.e+-]*/gi;
  for (let found = token.exec(json); found !== null; found = token.exec(json)) {
    const [text] = found;
    if (text === '"') token.lastIndex = findClosingQuote(json, found.index) + 1;
    else if (canonicalDecimal(text) !== canonicalDecimal(`${Number(text)}`))
      return json[found.index - 1] === '-' ? `-${text}` : text;
  }
  return undefined;
}

/** The canonical form of an unsigned number: its significant digits and its decimal exponent. */
function canonicalDecimal(number: string): string {
  const [mantissa, exponent = '0'] = number.toLowerCase().split('e');
  const [whole, fraction = ''] = mantissa.split('.');
  const digits = whole + fraction;
  const first = digits.search(/[^0]/);
  if (first === -1) return '0';
  let end = digits.length;
  while (digits[end - 1] === '0') end--;
  return `${digits.slice(first, end)}e${whole.length - first + Number(exponent)}`;
}

/** Finds the end of a string. A regular expression would overflow the stack on a long string with many escapes. */
function findClosingQuote(json: string, opening: number): number {
  for (let at = json.indexOf('"', opening + 1); at !== -1; at = json.indexOf('"', at + 1)) {
    let before = at - 1;
    while (json[before] === '\\') before--;
    if ((at - before) % 2 === 1) return at;
  }
  return json.length;
}

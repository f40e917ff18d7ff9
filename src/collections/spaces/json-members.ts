/**
 * Finds the members of a JSON object, and builds none of its values. So a long or deeply nested value costs only its scan, and numbers
 * keep their digits. It accepts what `JSON.parse` accepts. Text has one character for each byte. Hot path.
 */

const [TAB, LINE_FEED, RETURN, SPACE, QUOTE, COMMA, COLON, BACKSLASH] = [9, 10, 13, 32, 34, 44, 58, 92];
const [OPEN_ARRAY, OPEN_OBJECT] = [91, 123];
/** The code of a closing bracket is that of the opening one plus this. */
const TO_CLOSING = 2;
const LITERAL = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null/y;
const ESCAPE = /\\(?:u[0-9a-fA-F]{4}|["\\/bfnrt])/y;
const ESCAPES = /\\ud[89ab]..\\ud[c-f]..|\\u....|\\./gi;
/** Where something malformed ends. */
const FAILED = -1;

/** For each member: where its name begins and ends, and where its value does. */
export type Members = readonly number[];

/** The brackets that are open. */
let openBrackets = new Uint8Array(64);

function afterSpace(json: string, from: number): number {
  for (let at = from; ; at++) {
    const code = json.charCodeAt(at);
    if (code !== SPACE && code !== LINE_FEED && code !== RETURN && code !== TAB) return at;
  }
}

function afterMatch(pattern: RegExp, json: string, from: number): number {
  pattern.lastIndex = from;
  return pattern.test(json) ? pattern.lastIndex : FAILED;
}

function afterString(json: string, from: number): number {
  if (json.charCodeAt(from) !== QUOTE) return FAILED;
  for (let at = from + 1; at !== FAILED && at < json.length;) {
    const code = json.charCodeAt(at);
    if (code === QUOTE) return at + 1;
    at = code === BACKSLASH ? afterMatch(ESCAPE, json, at) : code < SPACE ? FAILED : at + 1;
  }
  return FAILED;
}

/** Where the JSON value that begins at `from` ends. It adds the members of an object to `members`. */
function afterValue(json: string, from: number, members: number[]): number {
  for (let at = from, depth = 0; ;) {
    if (depth !== 0 && openBrackets[depth - 1] === OPEN_OBJECT) {
      const nameEnd = afterString(json, at);
      const colon = nameEnd === FAILED ? FAILED : afterSpace(json, nameEnd);
      if (json.charCodeAt(colon) !== COLON) return FAILED;
      const name = at;
      at = afterSpace(json, colon + 1);
      if (depth === 1) members.push(name, nameEnd, at);
    }
    const code = json.charCodeAt(at);
    if (code === OPEN_OBJECT || code === OPEN_ARRAY) {
      at = afterSpace(json, at + 1);
      if (json.charCodeAt(at) !== code + TO_CLOSING) {
        if (depth === openBrackets.length) openBrackets = new Uint8Array(openBrackets.buffer.transfer(2 * depth));
        openBrackets[depth++] = code;
        continue;
      }
      at++;
    } else at = code === QUOTE ? afterString(json, at) : afterMatch(LITERAL, json, at);
    for (; ; depth--) {
      if (at === FAILED || depth === 0) return at;
      if (depth === 1 && openBrackets[0] === OPEN_OBJECT) members.push(at);
      at = afterSpace(json, at);
      const next = json.charCodeAt(at++);
      if (next === COMMA) break;
      if (next !== openBrackets[depth - 1] + TO_CLOSING) return FAILED;
    }
    at = afterSpace(json, at);
  }
}

/** Undefined unless the text is a JSON object. */
export function membersOf(json: string): Members | undefined {
  const start = afterSpace(json, 0);
  if (json.charCodeAt(start) !== OPEN_OBJECT) return undefined;
  const members: number[] = [];
  const end = afterValue(json, start, members);
  if (openBrackets.length > 4096) openBrackets = new Uint8Array(64);
  return end !== FAILED && afterSpace(json, end) === json.length ? members : undefined;
}

export function isJson(text: string): boolean {
  const end = afterValue(text, afterSpace(text, 0), []);
  return end !== FAILED && afterSpace(text, end) === text.length;
}

/** Whether the text is one JSON string, number, boolean or null, without white space around it. */
export function isScalar(json: string): boolean {
  return (json.charCodeAt(0) === QUOTE ? afterString(json, 0) : afterMatch(LITERAL, json, 0)) === json.length;
}

/** The JSON text of a member's value. Of two members with one name the last counts, as in `JSON.parse`. */
export function memberOf(json: string, members: Members, name: string): string | undefined {
  for (let at = members.length - 4; at >= 0; at -= 4) {
    const length = members[at + 1] - members[at] - 2;
    if (length >= name.length && stringOf(json.slice(members[at], members[at + 1])) === name)
      return json.slice(members[at + 2], members[at + 3]);
  }
  return undefined;
}

/** The bytes that a JSON string stands for. */
export function stringOf(source: string): string {
  const inner = source.slice(1, -1);
  return inner.includes('\\') ? inner.replace(ESCAPES, (escaped) => utf8Of(JSON.parse(`"${escaped}"`))) : inner;
}

/** Half a surrogate pair is encoded like a character, so that two such strings stay two. */
function utf8Of(character: string): string {
  if (character.isWellFormed()) return Buffer.from(character).toString('latin1');
  const code = character.charCodeAt(0);
  return String.fromCharCode(0xed, 0x80 | ((code >> 6) & 63), 0x80 | (code & 63));
}

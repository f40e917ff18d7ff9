import { ByteWriter } from './byte-writer.js';
import { printDouble, pushLeadingDouble } from './c-doubles.js';
import { toInt } from './c-integers.js';
import { FUEL_COSTS } from './fuel.js';
import { FIRST_UPVALUE_INDEX, GLOBALS, LuaType, type Pointer } from './lua-program.js';
import type { LuaFunction, LuaStack } from './lua-stack.js';

const INT_MAX: number = 2 ** 31 - 1;
const Choice = { off: 0, on: 1, null: 2 } as const;
const OFF_ON: readonly string[] = ['off', 'on'];

/**
 * A setting is one 32-bit word of a userdata, which the functions of a `cjson` table have as their upvalue. So it is
 * part of Lua's memory, and ends with the script.
 */
type Setting = { readonly word: number; readonly initial: number } & (
  | { readonly choices: readonly string[] }
  | { readonly min: number; readonly max: number }
);

const SETTINGS = {
  sparseAsObject: { word: 0, initial: Choice.off, choices: OFF_ON },
  sparseRatio: { word: 1, initial: 2, min: 0, max: INT_MAX },
  sparseSafeLength: { word: 2, initial: 10, min: 0, max: INT_MAX },
  encodeDepth: { word: 3, initial: 1000, min: 1, max: INT_MAX },
  decodeDepth: { word: 4, initial: 1000, min: 1, max: INT_MAX },
  precision: { word: 5, initial: 14, min: 1, max: 14 },
  /** It has no effect on any result. */
  keepBuffer: { word: 6, initial: Choice.on, choices: OFF_ON },
  encodeInvalidNumbers: { word: 7, initial: Choice.off, choices: [...OFF_ON, 'null'] },
  decodeInvalidNumbers: { word: 8, initial: Choice.on, choices: OFF_ON },
} as const;

const Char = {
  end: 0,
  tab: 0x09,
  lineFeed: 0x0a,
  carriageReturn: 0x0d,
  space: 0x20,
  quote: 0x22,
  comma: 0x2c,
  minus: 0x2d,
  zero: 0x30,
  nine: 0x39,
  colon: 0x3a,
  openBracket: 0x5b,
  backslash: 0x5c,
  closeBracket: 0x5d,
  u: 0x75,
  openBrace: 0x7b,
  closeBrace: 0x7d,
} as const;

/** Makes a table with an entry for each value of a byte. */
function byByte<Entry>(entryOf: (character: string, byte: number) => Entry): readonly Entry[] {
  return Array.from({ length: 256 }, (_, byte) => entryOf(String.fromCharCode(byte), byte));
}

/** Characters with an escape of their own, and the letter after the backslash for each. */
const [ESCAPED, ESCAPE_LETTERS] = ['"\\/\b\t\n\f\r', '"\\/btnfr'];
/** The escape sequence of a byte; empty if it is written as it is. */
const ESCAPES: readonly string[] = byByte((character, byte) => {
  if (ESCAPED.includes(character)) return `\\${ESCAPE_LETTERS[ESCAPED.indexOf(character)]}`;
  return byte < 0x20 || byte === 0x7f ? `\\u${byte.toString(16).padStart(4, '0')}` : '';
});
const NEEDS_ESCAPE: Uint8Array = Uint8Array.from(ESCAPES, (sequence) => sequence.length);
/** The byte for which a letter after a backslash stands; 0 if none. */
const UNESCAPED: readonly number[] = byByte((letter) => ESCAPED[ESCAPE_LETTERS.indexOf(letter)]?.charCodeAt(0) ?? 0);
const HEX_VALUES: readonly number[] = byByte((character) => Number.parseInt(character, 16));
/** Whether `strtod` might take a byte as part of a number. */
const IS_NUMERAL: readonly boolean[] = byByte((character) => /[\w.+()-]/.test(character));
/** What error messages call the tokens of one byte. */
const TOKEN_NAMES: ReadonlyMap<number, string> = new Map([
  [Char.openBrace, 'T_OBJ_BEGIN'],
  [Char.closeBrace, 'T_OBJ_END'],
  [Char.openBracket, 'T_ARR_BEGIN'],
  [Char.closeBracket, 'T_ARR_END'],
  [Char.colon, 'T_COLON'],
  [Char.comma, 'T_COMMA'],
  [Char.end, 'T_END'],
]);
/** The beginning of a number that `strtod` reads, but JSON does not allow. */
const INVALID_NUMBER = /^(?:\+|-?(?:0[x\d]|inf|nan))/i;
/** A double holds every integer of this many digits. */
const EXACT_DIGITS_MAX = 15;

/** Creates the global `cjson`, which behaves as Lua CJSON does in Redis 7.0. */
export function openCjson(main: LuaStack): void {
  const functions: readonly (readonly [string, Pointer])[] = Object.entries<LuaFunction>({
    encode,
    decode,
    encode_sparse_array: configure(SETTINGS.sparseAsObject, SETTINGS.sparseRatio, SETTINGS.sparseSafeLength),
    encode_max_depth: configure(SETTINGS.encodeDepth),
    decode_max_depth: configure(SETTINGS.decodeDepth),
    encode_number_precision: configure(SETTINGS.precision),
    encode_keep_buffer: configure(SETTINGS.keepBuffer),
    encode_invalid_numbers: configure(SETTINGS.encodeInvalidNumbers),
    decode_invalid_numbers: configure(SETTINGS.decodeInvalidNumbers),
    new: (stack) => pushLibrary(stack, functions),
  }).map(([name, run]): [string, Pointer] => [name, main.register(run)]);
  main.push('cjson');
  pushLibrary(main, functions);
  main.lua.lua_rawset(main.state, GLOBALS);
}

/** Pushes a `cjson` table with settings of its own. */
function pushLibrary(stack: LuaStack, functions: readonly (readonly [string, Pointer])[]): number {
  const { lua, state } = stack;
  lua.spend(FUEL_COSTS.newLibrary);
  const settings = Object.values(SETTINGS);
  const first = lua.lua_newuserdata(state, 4 * settings.length) / 4;
  for (const { word, initial } of settings) lua.words[first + word] = initial;
  stack.push({ _NAME: 'cjson', _VERSION: '2.1.0' });
  for (const [name, pointer] of functions) {
    stack.push(name);
    lua.lua_pushvalue(state, -3);
    lua.lua_pushcclosure(state, pointer, 1);
    lua.lua_rawset(state, -3);
  }
  stack.push('null');
  lua.lua_pushlightuserdata(state, 0);
  lua.lua_rawset(state, -3);
  lua.lua_remove(state, -2);
  return 1;
}

/** The index in `words` of the first setting of the running function. */
function settingsOf({ lua, state }: LuaStack): number {
  return lua.lua_touserdata(state, FIRST_UPVALUE_INDEX) / 4;
}

/** Makes a function that takes a new value or nil for each of these settings, and returns their values. */
function configure(...settings: readonly Setting[]): LuaFunction {
  return (stack) => {
    stack.lua.isSpoilt = true;
    const { lua, state } = stack;
    if (stack.size > settings.length) stack.failArgument(settings.length + 1, 'found too many arguments');
    lua.lua_settop(state, settings.length);
    for (const [at, setting] of settings.entries()) {
      lua.spend(FUEL_COSTS.codecCall);
      const word = settingsOf(stack) + setting.word;
      if (!stack.isAbsentAt(at + 1)) {
        const args = settingArgument(stack, at + 1, setting);
        lua.words[word] = args;
      }
      const value = lua.words[word];
      if (!('choices' in setting)) stack.push(value);
      else stack.push(value > Choice.on ? setting.choices[value] : value === Choice.on);
    }
    return settings.length;
  };
}

function settingArgument(stack: LuaStack, index: number, setting: Setting): number {
  if (!('choices' in setting)) {
    const { min, max } = setting;
    const value = toInt(stack.numberArgument(index));
    // Redis blames the first argument, whichever it was.
    return value >= min && value <= max ? value : stack.failArgument(1, `expected integer between ${min} and ${max}`);
  }
  if (stack.typeAt(index) === LuaType.boolean) return stack.lua.lua_toboolean(stack.state, index);
  // Refuses what is not text.
  stack.addressAt(index);
  const [name] = stack.textAt(index).split('\0', 1);
  const choice = setting.choices.indexOf(name);
  return choice === -1 ? stack.failArgument(index, `invalid option '${name}'`) : choice;
}

function encode(stack: LuaStack): number {
  if (stack.size !== 1) stack.failArgument(1, 'expected 1 argument');
  stack.lua.spend(FUEL_COSTS.codecCall);
  const output = new ByteWriter(stack);
  new JsonEncoder(stack, output).write(1, 0);
  output.push();
  return 1;
}

function decode(stack: LuaStack): number {
  if (stack.size !== 1) stack.failArgument(1, 'expected 1 argument');
  const start = stack.addressAt(1);
  const length = stack.lengthAt(1);
  const { lua } = stack;
  if (length >= 2 && (lua.bytes[start] === 0 || lua.bytes[start + 1] === 0)) {
    stack.fail('JSON parser does not support UTF-16 or UTF-32');
  }
  lua.spend(FUEL_COSTS.codecCall + length * FUEL_COSTS.jsonByte);
  new JsonDecoder(stack, start).pushDocument();
  return 1;
}

/** Writes Lua values as JSON. */
class JsonEncoder {
  readonly #stack: LuaStack;
  readonly #output: ByteWriter;
  readonly #settings: number;

  constructor(stack: LuaStack, output: ByteWriter) {
    this.#stack = stack;
    this.#output = output;
    this.#settings = settingsOf(stack);
  }

  /** Writes the value at `index`, which is the top of the stack and lies in `depth` tables. */
  write(index: number, depth: number): void {
    const stack = this.#stack;
    const { lua, state } = stack;
    lua.spend(FUEL_COSTS.codecValue);
    const type = stack.typeAt(index);
    if (type === LuaType.string) this.#writeString(index);
    else if (type === LuaType.number) this.#writeNumber(index);
    else if (type === LuaType.boolean) this.#output.ascii(lua.lua_toboolean(state, index) ? 'true' : 'false');
    else if (type === LuaType.table) this.#writeTable(index, depth + 1);
    // The only light userdata is `cjson.null`.
    else if (type === LuaType.nil || type === LuaType.lightUserdata) this.#output.ascii('null');
    else this.#refuse(index, 'type not supported');
  }

  #writeString(index: number): void {
    const { lua } = this.#stack;
    const output = this.#output;
    let from = this.#stack.addressAt(index);
    const end = from + this.#stack.lengthAt(index);
    lua.spend((end - from) * FUEL_COSTS.jsonByte);
    const { bytes } = lua;
    output.byte(Char.quote);
    for (let at = from; at < end; at++) {
      if (NEEDS_ESCAPE[bytes[at]] === 0) continue;
      lua.spend(FUEL_COSTS.jsonEscape);
      output.copy(from, at);
      output.ascii(ESCAPES[bytes[at]]);
      from = at + 1;
    }
    output.copy(from, end);
    output.byte(Char.quote);
  }

  #writeNumber(index: number): void {
    const value = this.#stack.numberAt(index);
    if (Number.isFinite(value)) {
      this.#output.ascii(printDouble(this.#stack, value, this.#setting(SETTINGS.precision)));
      return;
    }
    const choice = this.#setting(SETTINGS.encodeInvalidNumbers);
    if (choice === Choice.off) this.#refuse(index, 'must not be NaN or Inf');
    this.#output.ascii(choice === Choice.null ? 'null' : Number.isNaN(value) ? 'nan' : value < 0 ? '-inf' : 'inf');
  }

  #writeTable(index: number, depth: number): void {
    const stack = this.#stack;
    const { lua, state } = stack;
    const output = this.#output;
    if (depth > this.#setting(SETTINGS.encodeDepth)) stack.fail(`Cannot serialise, excessive nesting (${depth})`);
    stack.enterTable(depth);
    const length = this.#arrayLength(index);
    if (length > 0) {
      for (let key = 1; key <= length; key++) {
        output.byte(key === 1 ? Char.openBracket : Char.comma);
        lua.lua_rawgeti(state, index, key);
        this.write(index + 1, depth);
        stack.pop();
      }
      output.byte(Char.closeBracket);
      return;
    }
    output.byte(Char.openBrace);
    lua.lua_pushnil(state);
    for (let count = 0; lua.lua_next(state, index) !== 0; count++) {
      if (count > 0) output.byte(Char.comma);
      this.#writeKey(index + 1);
      output.byte(Char.colon);
      this.write(index + 2, depth);
      stack.pop();
    }
    output.byte(Char.closeBrace);
  }

  #writeKey(index: number): void {
    this.#stack.lua.spend(FUEL_COSTS.codecValue);
    const type = this.#stack.typeAt(index);
    if (type === LuaType.string) this.#writeString(index);
    else if (type === LuaType.number) {
      this.#output.byte(Char.quote);
      this.#writeNumber(index);
      this.#output.byte(Char.quote);
    } else this.#refuse(index, 'table key must be a number or string');
  }

  /** The highest key of a table whose keys are all positive integers. Not positive if it is written as an object. */
  #arrayLength(index: number): number {
    const stack = this.#stack;
    const { lua, state } = stack;
    let [count, highest] = [0, 0];
    for (lua.lua_pushnil(state); lua.lua_next(state, index) !== 0; stack.pop()) {
      lua.spend(FUEL_COSTS.codecValue);
      const key = stack.typeAt(index + 1) === LuaType.number ? stack.numberAt(index + 1) : 0;
      if (key < 1 || Math.floor(key) !== key) {
        lua.lua_settop(state, index);
        return 0;
      }
      // Redis computes with C's `int`, here and below.
      if (key > highest) highest = key > INT_MAX ? -INT_MAX - 1 : key;
      count++;
    }
    const ratio = this.#setting(SETTINGS.sparseRatio);
    if (ratio === 0 || highest <= Math.max(Math.imul(count, ratio), this.#setting(SETTINGS.sparseSafeLength))) {
      return highest;
    }
    return this.#setting(SETTINGS.sparseAsObject) === Choice.on ? 0 : this.#refuse(index, 'excessively sparse array');
  }

  #setting({ word }: Setting): number {
    return this.#stack.lua.words[this.#settings + word];
  }

  #refuse(index: number, reason: string): never {
    return this.#stack.fail(`Cannot serialise ${this.#stack.typeNameAt(index)}: ${reason}`);
  }
}

/**
 * Parses JSON from a string in Lua's memory, up to the first zero byte, and pushes its value. Every push may replace
 * `lua.bytes`. The parameters `expected` say what an error message calls the token that should come.
 */
class JsonDecoder {
  readonly #stack: LuaStack;
  readonly #start: Pointer;
  readonly #settings: number;
  #at: Pointer;

  constructor(stack: LuaStack, start: Pointer) {
    this.#stack = stack;
    this.#start = start;
    this.#at = start;
    this.#settings = settingsOf(stack);
  }

  pushDocument(): void {
    this.#pushValue(0);
    if (this.#peek() !== Char.end) this.#refuseToken('the end');
  }

  #pushValue(depth: number): void {
    const first = this.#peek();
    if (first === Char.openBrace) this.#pushObject(depth + 1);
    else if (first === Char.openBracket) this.#pushArray(depth + 1);
    else this.#pushScalar('value');
  }

  #pushObject(depth: number): void {
    const { lua, state } = this.#stack;
    this.#openTable(depth);
    if (this.#skip(Char.closeBrace)) return;
    do {
      if (this.#peek() !== Char.quote) this.#refuseToken('object key string');
      this.#pushScalar('object key string');
      if (!this.#skip(Char.colon)) this.#refuseToken('colon');
      this.#pushValue(depth);
      lua.lua_rawset(state, -3);
    } while (this.#skip(Char.comma));
    if (!this.#skip(Char.closeBrace)) this.#refuseToken('comma or object end');
  }

  #pushArray(depth: number): void {
    const { lua, state } = this.#stack;
    this.#openTable(depth);
    if (this.#skip(Char.closeBracket)) return;
    let key = 1;
    do {
      this.#pushValue(depth);
      lua.lua_rawseti(state, -2, key++);
    } while (this.#skip(Char.comma));
    if (!this.#skip(Char.closeBracket)) this.#refuseToken('comma or array end');
  }

  /** Consumes a bracket or brace, and pushes an empty table. */
  #openTable(depth: number): void {
    const { lua, state } = this.#stack;
    lua.spend(FUEL_COSTS.codecValue);
    this.#at++;
    if (depth > lua.words[this.#settings + SETTINGS.decodeDepth.word]) {
      this.#stack.fail(`Found too many nested data structures (${depth}) at character ${this.#at - this.#start}`);
    }
    this.#stack.enterTable(depth);
    lua.lua_createtable(state, 0, 0);
  }

  /** Pushes a string, number, boolean or null, and returns what error messages call it. */
  #pushScalar(expected: string): string {
    const { lua, state } = this.#stack;
    lua.spend(FUEL_COSTS.codecValue);
    const first = lua.bytes[this.#at];
    if (first === Char.quote) {
      this.#pushString(expected);
      return 'T_STRING';
    }
    if (this.#pushPlainInteger()) return 'T_NUMBER';
    if (this.#skipWord('null')) {
      lua.lua_pushlightuserdata(state, 0);
      return 'T_NULL';
    }
    const isTrue = this.#skipWord('true');
    if (isTrue || this.#skipWord('false')) {
      lua.lua_pushboolean(state, Number(isTrue));
      return 'T_BOOLEAN';
    }
    if (!IS_NUMERAL[first]) this.#refuse(expected, TOKEN_NAMES.get(first) ?? 'invalid token');
    this.#pushAnyNumber(expected);
    return 'T_NUMBER';
  }

  /** The fast path for the commonest numbers. Returns false for all others. */
  #pushPlainInteger(): boolean {
    const { bytes } = this.#stack.lua;
    const isNegative = bytes[this.#at] === Char.minus;
    const first = isNegative ? this.#at + 1 : this.#at;
    let at = first;
    let value = 0;
    while (bytes[at] >= Char.zero && bytes[at] <= Char.nine) value = 10 * value + (bytes[at++] - Char.zero);
    const digits = at - first;
    if (digits === 0 || digits > EXACT_DIGITS_MAX || IS_NUMERAL[bytes[at]]) return false;
    if (digits > 1 && bytes[first] === Char.zero) return false;
    this.#stack.pushNumber(isNegative ? -value : value);
    this.#at = at;
    return true;
  }

  #pushAnyNumber(expected: string): void {
    const { bytes, words } = this.#stack.lua;
    let end = this.#at;
    while (IS_NUMERAL[bytes[end]]) end++;
    const text = bytes.toString('latin1', this.#at, end);
    const isInvalid = INVALID_NUMBER.test(text);
    const isAllowed = words[this.#settings + SETTINGS.decodeInvalidNumbers.word] === Choice.on;
    if (!/^[\d-]/.test(text) && !(isInvalid && isAllowed)) this.#refuse(expected, 'invalid token');
    const length = isInvalid && !isAllowed ? 0 : pushLeadingDouble(this.#stack, text);
    if (length === 0) this.#refuse(expected, 'invalid number');
    this.#at += length;
  }

  #pushString(expected: string): void {
    const { lua, state } = this.#stack;
    const { bytes } = lua;
    /** Needed only from the first escape sequence on. */
    let output: ByteWriter | undefined;
    this.#at++;
    for (;;) {
      const from = this.#at;
      let at = from;
      let byte = bytes[at];
      while (byte !== Char.quote && byte !== Char.backslash && byte !== Char.end) byte = bytes[++at];
      this.#at = at;
      if (byte === Char.end) this.#refuse(expected, 'unexpected end of string');
      if (byte === Char.quote && output === undefined) {
        lua.lua_pushlstring(state, from, at - from);
        break;
      }
      lua.spend(output === undefined ? FUEL_COSTS.codecCall : FUEL_COSTS.jsonEscape);
      output ??= new ByteWriter(this.#stack);
      output.copy(from, at);
      if (byte === Char.quote) {
        output.push();
        break;
      }
      this.#unescape(output, expected);
    }
    this.#at++;
  }

  /** Consumes an escape sequence, and writes what it stands for. */
  #unescape(output: ByteWriter, expected: string): void {
    const letter = this.#stack.lua.bytes[this.#at + 1];
    if (letter !== Char.u) {
      output.byte(UNESCAPED[letter] || this.#refuse(expected, 'invalid escape code'));
      this.#at += 2;
      return;
    }
    let code = this.#codeUnitAt(this.#at);
    const isPair = code >= 0xd800 && code <= 0xdfff;
    if (isPair) {
      const low = this.#codeUnitAt(this.#at + 6);
      const isValid = code < 0xdc00 && low >= 0xdc00 && low <= 0xdfff;
      code = isValid ? 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00) : Number.NaN;
    }
    if (Number.isNaN(code)) this.#refuse(expected, 'invalid unicode escape code');
    output.utf8(code);
    this.#at += isPair ? 12 : 6;
  }

  /** The value of the `\uXXXX` at an address; NaN if there is none. */
  #codeUnitAt(at: Pointer): number {
    const { bytes } = this.#stack.lua;
    let value = bytes[at] === Char.backslash && bytes[at + 1] === Char.u ? 0 : Number.NaN;
    for (let offset = 2; offset < 6; offset++) value = 16 * value + HEX_VALUES[bytes[at + offset]];
    return value;
  }

  /** Skips white space, and returns the first byte of the next token. */
  #peek(): number {
    const { bytes } = this.#stack.lua;
    let byte = bytes[this.#at];
    while (byte === Char.space || byte === Char.lineFeed || byte === Char.tab || byte === Char.carriageReturn) {
      byte = bytes[++this.#at];
    }
    return byte;
  }

  /** Consumes the next token if it is this byte. */
  #skip(byte: number): boolean {
    if (this.#peek() !== byte) return false;
    this.#at++;
    return true;
  }

  #skipWord(word: string): boolean {
    const { bytes } = this.#stack.lua;
    for (let offset = 0; offset < word.length; offset++) {
      if (bytes[this.#at + offset] !== word.charCodeAt(offset)) return false;
    }
    this.#at += word.length;
    return true;
  }

  /** Raises the error for a misplaced token. It is read first, since the message names its kind or its flaw. */
  #refuseToken(expected: string): never {
    const at = this.#at;
    const found = this.#pushScalar(expected);
    this.#at = at;
    return this.#refuse(expected, found);
  }

  #refuse(expected: string, found: string): never {
    return this.#stack.fail(`Expected ${expected} but found ${found} at character ${this.#at - this.#start + 1}`);
  }
}

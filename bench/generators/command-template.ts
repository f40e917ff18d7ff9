import { KEY_BYTES, valueText, writeKey } from './key-space.js';
import type { Command, Reply } from './load.js';

const DOLLAR = 0x24;
const STAR = 0x2a;
const COLON = 0x3a;
const MINUS = 0x2d;
const LINE_FEED = 0x0a;
const ZERO = 0x30;
const SYNCED_HEAD = '*2\r\n:1\r\n';
/** The key that is being written or compared. */
const KEY: Uint8Array = new Uint8Array(KEY_BYTES);

/** A command in RESP, encoded once with gaps for the key, and the check of its reply. */
export class CommandTemplate {
  readonly name: string;
  readonly isWrite: boolean;
  readonly bytes: Buffer;
  private readonly keyOffsets: number[] = [];
  private readonly kind: Reply['kind'];
  /** What the reply begins with. */
  private readonly head: Buffer;
  private readonly min: number;
  private readonly max: number;

  constructor({ words, reply, isWrite }: Command) {
    let text = `*${words.length}\r\n`;
    for (const word of words) {
      const length = typeof word === 'string' ? word.length : word.kind === 'key' ? KEY_BYTES : word.bytes;
      text += `$${length}\r\n`;
      if (typeof word !== 'string') {
        if (length < KEY_BYTES) throw new Error(`a value begins with its key, so it needs ${KEY_BYTES} bytes`);
        this.keyOffsets.push(text.length);
      }
      text += `${typeof word === 'string' ? word : ''.padEnd(length, valueText(0))}\r\n`;
    }
    this.name = String(words[0]);
    this.isWrite = isWrite;
    this.bytes = Buffer.from(text, 'latin1');
    this.kind = reply.kind;
    this.head = Buffer.from(headOf(reply), 'latin1');
    this.min = reply.kind === 'integer' ? reply.min : 1;
    this.max = reply.kind === 'integer' ? reply.max : Number.MAX_SAFE_INTEGER;
  }

  /** Writes the command for key number `key`. Hot path. */
  write(target: Uint8Array, offset: number, key: number): void {
    target.set(this.bytes, offset);
    for (const at of this.keyOffsets) writeKey(target, offset + at, key);
  }

  /** Whether the whole reply at `start` is right for key number `key`. Hot path. */
  accepts(bytes: Uint8Array, start: number, key: number): boolean {
    if (!startsWith(bytes, start, this.head)) return false;
    const rest = start + this.head.length;
    if (this.kind === 'exact') return true;
    if (this.kind === 'value') {
      writeKey(KEY, 0, key);
      return startsWith(bytes, rest, KEY);
    }
    const number = integerAt(bytes, rest + 1);
    return bytes[rest] === COLON && number >= this.min && number <= this.max;
  }
}

/** Where the RESP2 reply at `start` ends, or -1 if it is not complete before `end`. Hot path. */
export function replyEnd(bytes: Uint8Array, start: number, end: number): number {
  let next = start;
  while (next < end && bytes[next] !== LINE_FEED) next++;
  if (next++ >= end) return -1;
  if (bytes[start] === DOLLAR) {
    const length = integerAt(bytes, start + 1);
    if (length >= 0) next += length + 2;
  } else if (bytes[start] === STAR) {
    for (let left = integerAt(bytes, start + 1); left > 0 && next >= 0; left--) next = replyEnd(bytes, next, end);
  }
  return next <= end ? next : -1;
}

function headOf(reply: Reply): string {
  switch (reply.kind) {
    case 'exact':
      return reply.text;
    case 'value':
      return `$${reply.bytes}\r\n`;
    case 'synced':
      return SYNCED_HEAD;
    case 'integer':
      return '';
  }
}

function startsWith(bytes: Uint8Array, start: number, head: Uint8Array): boolean {
  for (let at = 0; at < head.length; at++) if (bytes[start + at] !== head[at]) return false;
  return true;
}

/** The decimal integer that a line break ends. */
function integerAt(bytes: Uint8Array, start: number): number {
  const isNegative = bytes[start] === MINUS;
  let number = 0;
  for (let at = isNegative ? start + 1 : start; bytes[at] >= ZERO; at++) number = number * 10 + bytes[at] - ZERO;
  return isNegative ? -number : number;
}

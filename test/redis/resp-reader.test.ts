import test from 'ava';
import { type RespLimits, RespReader, type RespRequest } from '../../src/redis/endpoint/resp-reader.js';
import { encoded } from './support/raw-redis.js';

const LIMITS: RespLimits = { argumentsMax: 100, argumentBytesMax: 1000, requestBytesMax: 5000 };

class RequestRecorder {
  readonly commands: string[][] = [];
  /** How many requests it accepts before it defers one. */
  capacity: number = Number.POSITIVE_INFINITY;
  readonly reader: RespReader = new RespReader({
    limits: () => LIMITS,
    onRequest: (request: RespRequest) => {
      if (this.capacity-- <= 0) return false;
      const { count } = request;
      this.commands.push(Array.from({ length: count }, (_, at) => request.word(at)));
      return true;
    },
  });

  push(text: string): void {
    const bytes = Buffer.from(text, 'latin1');
    // Simulates a shared receive buffer, which is overwritten at once.
    const shared = Buffer.concat([Buffer.from('junk'), bytes, Buffer.from('junk')]);
    const view = new DataView(shared.buffer, shared.byteOffset, shared.length);
    this.reader.push(shared, view, 4, 4 + bytes.length);
    shared.fill(0);
  }
}

const SET = '*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$5\r\na\r\n\0b\r\n';
const STREAM = `${SET}PING\r\n\r\n*0\r\n*-1\r\n  echo "two words" 'x'\t y \n*1\r\n$4\r\nPING\r\n${SET}`;
const COMMANDS = [
  ['SET', 'k', 'a\r\n\0b'],
  ['PING'],
  ['echo', 'two words', 'x', 'y'],
  ['PING'],
  ['SET', 'k', 'a\r\n\0b'],
];

test('RESP requests are parsed however the input is split into chunks', (t) => {
  for (let size = 1; size <= STREAM.length; size++) {
    const heard = new RequestRecorder();
    for (let at = 0; at < STREAM.length; at += size) heard.push(STREAM.slice(at, at + size));
    t.deepEqual(heard.commands, COMMANDS, `pieces of ${size} bytes`);
    t.is(heard.reader.bufferedBytes, 0);
  }
});

test('a request that the handler defers is offered again before any later request', (t) => {
  const heard = new RequestRecorder();
  heard.capacity = 2;
  heard.push(STREAM.slice(0, 60));
  heard.push(STREAM.slice(60));
  t.deepEqual(heard.commands, COMMANDS.slice(0, 2));
  for (let at = 2; at < COMMANDS.length; at++) {
    heard.capacity = 1;
    heard.reader.resume();
    t.deepEqual(heard.commands, COMMANDS.slice(0, at + 1));
  }
  t.is(heard.reader.bufferedBytes, 0);
});

test('malformed RESP input is refused before memory is allocated for it', (t) => {
  const wrong: readonly [string, string][] = [
    ['*101\r\n', 'invalid multibulk length'],
    ['*x\r\n', 'invalid multibulk length'],
    [`*${'1'.repeat(40)}`, 'invalid multibulk length'],
    ['*1\r\n:5\r\n', "expected '$', got ':'"],
    ['*1\r\n$1001\r\n', 'invalid bulk length'],
    ['*1\r\n$-1\r\n', 'invalid bulk length'],
    [`*9\r\n${`$999\r\n${'v'.repeat(999)}\r\n`.repeat(5)}$999\r\n`, 'the request is too long'],
    ['get "k\r\n', 'unbalanced quotes in request'],
    ["get 'k\\'\r\n", 'unbalanced quotes in request'],
    ['x'.repeat(70_000), 'too big inline request'],
  ];
  for (const [text, message] of wrong) t.throws(() => new RequestRecorder().push(text), { message }, text.slice(0, 20));
});

test('an inline command supports the quotes and escapes of redis-cli', (t) => {
  const heard = new RequestRecorder();
  heard.push(`${String.raw`set  "a\nb\xc3\q" "{\"a\":1}" 'it\'s \n' "" k="v w" a\n`}\r\n*1\r\n$4\r\nping\r\n`);
  t.deepEqual(heard.commands, [['set', 'a\nb\xc3q', '{"a":1}', "it's \\n", '', 'k=v w', 'a\\n'], ['ping']]);
});

test('long requests that arrive in pieces share their buffers with other connections, but not their bytes', (t) => {
  const limits = () => ({ argumentsMax: 2, argumentBytesMax: 100_000, requestBytesMax: 200_000 });
  const buffers = new Set<ArrayBufferLike>();
  const heard: string[] = [];
  const onRequest = (request: RespRequest): boolean => {
    buffers.add(request.bytes.buffer);
    return heard.push(request.word(0)) > 0;
  };
  const readers = [new RespReader({ limits, onRequest }), new RespReader({ limits, onRequest })];
  const push = (at: number, text: string): void => {
    const bytes = Buffer.from(text);
    readers[at].push(bytes, new DataView(bytes.buffer, bytes.byteOffset, bytes.length), 0, bytes.length);
  };
  for (const letters of ['ab', 'cd', 'ef']) {
    for (const at of [0, 1]) push(at, `*1\r\n$60000\r\n${letters[at].repeat(50_000)}`);
    for (const at of [0, 1]) push(at, `${letters[at].repeat(10_000)}\r\n`);
  }
  t.true(heard.length === 6 && heard.every((text, at) => text === 'abcdef'[at].repeat(60_000)));
  t.is(buffers.size, 2);
});

test('a request of many words is parsed across chunks and deferrals, and decoded in several steps', (t) => {
  const words = Array.from({ length: 40_000 }, (_, at) => `${at}`);
  const seen: string[][] = [];
  const reader = new RespReader({
    limits: () => ({ argumentsMax: 1e6, argumentBytesMax: 10, requestBytesMax: 1e6 }),
    onRequest: (request) => request.decodeSome() && seen.push(request.arguments()) > 0,
  });
  const bytes = Buffer.from(`ECHO a\r\n${encoded(['DEL', ...words])}${encoded(['ECHO', 'b'])}`);
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  for (let at = 0; at < bytes.length; at += 7001) reader.push(bytes, view, at, Math.min(bytes.length, at + 7001));
  t.is(seen.length, 1);
  reader.resume();
  t.true(seen.join(' ') === `a ${words} b`);
});

import { keyHash, Opcode } from '@memdb/protocol';
import test from 'ava';
import { prefetchPipeline } from '../../src/redis/endpoint/resp-lookahead.js';
import {
  Lookahead,
  PREFETCHED_REQUESTS_MAX,
  PREFETCHED_REQUESTS_MIN,
  type PrefetchTarget,
} from '../../src/server/lookahead.js';
import { placed, viewOf, written } from '../harness/support/protocol-frames.js';
import { writeFrame } from '../harness/support/wire.js';
import { encoded } from '../redis/support/raw-redis.js';

const SEED = 99;

/** Records the prefetch calls. */
class Warmed implements PrefetchTarget {
  readonly hashSeed = SEED;
  isPrefetchWorthwhile = true;
  readonly calls: { hashes: number[]; values: boolean }[] = [];

  warm(hashes: Float64Array, count: number, values: boolean): void {
    this.calls.push({ hashes: [...hashes.subarray(0, count)], values });
  }
}

function request(opcode: number, key: string, value: string = ''): Uint8Array {
  const body = Buffer.from(`\u0002\0\0\0${key}${value}`, 'latin1');
  body.writeUInt16LE(key.length, 2);
  return written((out) => writeFrame(out, opcode, 0, 1, 0, 0, 0, body));
}

function hashOf(key: string): number {
  const bytes = Buffer.from(key);
  return keyHash(bytes, viewOf(bytes), 0, bytes.length, SEED);
}

function gets(count: number): Uint8Array {
  return Buffer.concat(Array.from({ length: count }, (_, index) => request(Opcode.get, `key-${index}`)));
}

test('the keys of pipelined requests are prefetched together, and values too if one request is a get', (t) => {
  const warmed = new Warmed();
  const names = ['a', 'bb', 'ccc', 'dddd'];
  const sets = Buffer.concat(names.map((name) => request(Opcode.set, name, 'value')));
  const lookahead = new Lookahead(() => warmed);
  const { bytes, view, start, end } = placed(sets);
  t.is(lookahead.prefetch(bytes, view, start, end), end);
  const mixed = placed(Buffer.concat([sets, request(Opcode.get, 'a')]));
  lookahead.prefetch(mixed.bytes, mixed.view, mixed.start, mixed.end);
  t.deepEqual(warmed.calls, [
    { hashes: names.map(hashOf), values: false },
    { hashes: [...names, 'a'].map(hashOf), values: true },
  ]);
});

test('lookahead examines a bounded number of requests, and the next call continues after them', (t) => {
  const warmed = new Warmed();
  const lookahead = new Lookahead(() => warmed);
  const { bytes, view, start, end } = placed(gets(PREFETCHED_REQUESTS_MAX + PREFETCHED_REQUESTS_MIN));
  const behind = lookahead.prefetch(bytes, view, start, end);
  t.is(behind, start + gets(PREFETCHED_REQUESTS_MAX).length);
  t.is(lookahead.prefetch(bytes, view, behind, end), end);
  t.deepEqual(
    warmed.calls.map(({ hashes }) => hashes.length),
    [PREFETCHED_REQUESTS_MAX, PREFETCHED_REQUESTS_MIN],
  );
});

test('the keys of a getMany, and of its comparison, are prefetched in parts, however the frame is cut', (t) => {
  const names = Array.from({ length: PREFETCHED_REQUESTS_MAX + PREFETCHED_REQUESTS_MIN }, (_, at) => `key-${at}`);
  const lengthOf = (name: string): string => `${String.fromCharCode(name.length)}\0`;
  const bodies = [
    [Opcode.getMany, `\x02\0\x44\0${names.map((name) => lengthOf(name) + name).join('')}`],
    [Opcode.compareVersions, names.map((name) => `\0\0${lengthOf(name)}${'\0'.repeat(12)}${name}`).join('')],
  ] as const;
  for (const [opcode, body] of bodies)
    for (let length = 4; length <= body.length; length++) {
      const warmed = new Warmed();
      const frame = written((out) => writeFrame(out, opcode, 0, 1, 0, 0, 0, Buffer.from(body.slice(0, length))));
      const { bytes, view, start, end } = placed(Buffer.concat([frame, gets(4)]));
      t.is(new Lookahead(() => warmed).prefetch(bytes, view, start, end), start + frame.length);
      const hashes = warmed.calls.flatMap((call) => call.hashes);
      t.deepEqual(hashes, names.slice(0, length === body.length ? undefined : hashes.length).map(hashOf));
    }
});

test('lookahead prefetches nothing for few requests, a small store or a node without a cluster', (t) => {
  const warmed = new Warmed();
  const { bytes, view, start, end } = placed(gets(PREFETCHED_REQUESTS_MIN));
  t.is(new Lookahead(() => undefined).prefetch(bytes, view, start, end), end);
  warmed.isPrefetchWorthwhile = false;
  t.is(new Lookahead(() => warmed).prefetch(bytes, view, start, end), end);
  warmed.isPrefetchWorthwhile = true;
  const few = placed(gets(PREFETCHED_REQUESTS_MIN - 1));
  new Lookahead(() => warmed).prefetch(few.bytes, few.view, few.start, few.end);
  t.is(warmed.calls.length, 0);
});

test('lookahead tolerates frames that are truncated or corrupted at any byte', (t) => {
  const lookahead = new Lookahead(() => new Warmed());
  const whole = gets(6);
  for (let length = 0; length < whole.length; length++) {
    const { bytes, view, start, end } = placed(whole.subarray(0, length));
    const behind = lookahead.prefetch(bytes, view, start, end);
    t.true(behind >= start && behind <= end);
  }
  for (let at = 0; at < whole.length; at++) {
    for (const value of [0, 1, 0x7f, 0xff]) {
      const { bytes, view, start, end } = placed(whole);
      bytes[start + at] = value;
      const behind = lookahead.prefetch(bytes, view, start, end);
      t.true(behind > start && behind <= end);
    }
  }
});

test('the keys that a peer asks for in quorum reads are prefetched', (t) => {
  const warmed = new Warmed();
  const names = ['a', 'b', 'c', 'd'];
  const frames = names.map((name) => {
    const body = Buffer.from(`\0\0\x01\0${'\0'.repeat(12)}${name}`);
    return written((out) => writeFrame(out, Opcode.readVersion, 0, 1, 0, 0, 0, body));
  });
  const { bytes, view, start, end } = placed(Buffer.concat(frames));
  new Lookahead(() => warmed).prefetch(bytes, view, start, end);
  t.deepEqual(warmed.calls, [{ hashes: names.map(hashOf), values: true }]);
});

const NAMES = Array.from({ length: PREFETCHED_REQUESTS_MAX + PREFETCHED_REQUESTS_MIN }, (_, at) => `key-${at}`);
const pipelineOf = (names: string[]) =>
  Buffer.from(names.map((name) => encoded(['SET', name, '*2\r\n$3\r\n...'])).join(''));

test('the keys of a Redis pipeline are prefetched in groups, behind the prefix of their database', (t) => {
  const { bytes, view, start, end } = placed(pipelineOf(NAMES));
  for (const prefix of ['', 'db1']) {
    const warmed = new Warmed();
    const behind = prefetchPipeline(warmed, Buffer.from(prefix), bytes, view, start, end);
    t.is(prefetchPipeline(warmed, Buffer.from(prefix), bytes, view, behind, end), end);
    t.deepEqual(
      warmed.calls.flatMap(({ hashes }) => hashes),
      NAMES.map((name) => hashOf(prefix + name)),
    );
  }
});

test('the prefetching of a Redis pipeline reads nothing beyond input that is cut or damaged at any byte', (t) => {
  const whole = pipelineOf(NAMES.slice(0, 6));
  const inputs = [...whole.keys()].flatMap((at) => [
    Uint8Array.from(whole.subarray(0, at)),
    ...[0, 0x2d, 0x39, 0xff].map((value) => Uint8Array.from(whole).fill(value, at, at + 1)),
  ]);
  const ends = inputs.map((bytes) =>
    prefetchPipeline(new Warmed(), new Uint8Array(0), bytes, viewOf(bytes), 0, bytes.length),
  );
  t.deepEqual(
    ends,
    inputs.map(({ length }) => length),
  );
});

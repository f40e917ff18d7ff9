import { resultsOf } from '@memdb/client/tools';
import { Consistency, decodeSerialRequest, MemDbError, Opcode, viewOf } from '@memdb/protocol';
import test, { type ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import type { SimRandom } from '../harness/simulator/world/sim-random.js';
import type { FakeCluster, FakeRequest, FakeServer } from '../harness/support/fake-server.js';
import { FakeWorld } from '../harness/support/fake-world.js';

const decoder = new TextDecoder();
const KEYS = ['a', 'b', 'c', 'd', 'e', 'f', 'g'];

/** A `set` that has waited long takes an id, whose `sequence` it then has. */
function writeOf({ opcode, body, value, terms }: FakeRequest): {
  bytes: Uint8Array;
  isRepeat: boolean;
  sequence?: number | undefined;
} {
  if (opcode !== Opcode.set || body[0] !== Consistency.serial) return { bytes: value, isRepeat: terms.isRepeat };
  const serial = decodeSerialRequest(body, viewOf(body), 0, body.length, false, true);
  return { bytes: Uint8Array.from(serial.value ?? []), isRepeat: serial.isRepeated, sequence: serial.id?.sequence };
}

/** The outcome of every write, keyed by its unique value. */
class Ledger {
  /** The attempts that arrived, leaving out those that were marked as repeats. */
  readonly received: Map<string, number> = new Map();
  readonly refused: Map<string, number> = new Map();
  /** In the order in which servers applied them. */
  readonly applied: string[] = [];
  repeats = 0;
  readonly #last: Map<string, { value: string; stamp: number }> = new Map();
  readonly #sequences: Set<number> = new Set();

  /** Applies a write with an id once, and only after the one that it follows. */
  writeSerially(
    cluster: FakeCluster,
    { key, terms }: FakeRequest,
    value: string,
    sequence: number,
  ): MemDbError | undefined {
    if (this.#sequences.has(sequence)) return undefined;
    if (terms.follows !== 0 && !this.#sequences.has(terms.follows))
      return new MemDbError('operation-forgotten', 'The write before it is missing.', {
        outcome: 'not-applied',
        retryable: true,
      });
    this.#sequences.add(sequence);
    this.#last.set(key, { value, stamp: ++cluster.counter });
    this.applied.push(value);
    return undefined;
  }

  /** Applies one attempt under its terms (docs/design/quorum.md#repeats), or returns its refusal. */
  write(cluster: FakeCluster, { terms }: FakeRequest, key: string, value: string): MemDbError | undefined {
    const last = this.#last.get(key);
    if (terms.isRepeat) this.repeats++;
    cluster.counter = Math.max(cluster.counter, terms.floor) + 1;
    if (cluster.counter > terms.bound) return new MemDbError('clock-ahead', 'The bound is passed.');
    if (terms.isRepeat && last?.value === value) return undefined;
    if (last !== undefined && last.stamp > terms.since)
      return new MemDbError('operation-forgotten', 'The key has changed.', { outcome: 'not-applied' });
    this.#last.set(key, { value, stamp: cluster.counter });
    this.applied.push(value);
    return undefined;
  }
}

function answerSet(request: FakeRequest, refusal: MemDbError | undefined): void {
  if (refusal === undefined) request.session.sendStamp(request, true);
  else request.session.sendError(request, refusal.code, { outcome: refusal.outcome, retryable: refusal.retryable });
}

/** Misbehaves at random, but never lies: refused writes are not applied, and the others apply in arrival order. */
function misbehave(fake: FakeWorld, server: FakeServer, ledger: Ledger, random: SimRandom, badness: number): void {
  const note = (map: Map<string, number>, value: string): void => {
    map.set(value, (map.get(value) ?? 0) + 1);
  };
  const later = (call: () => void): void => fake.world.at(fake.world.nowMs + random.below(30), call);
  const apply = (request: FakeRequest): (() => void) => {
    const { key } = request;
    if (request.opcode === Opcode.get) {
      const value = fake.cluster.values.get(key);
      return () => request.session.sendValue(request, value);
    }
    const { bytes, isRepeat, sequence } = writeOf(request);
    const value = decoder.decode(bytes);
    const refusal =
      sequence === undefined
        ? ledger.write(fake.cluster, request, key, value)
        : ledger.writeSerially(fake.cluster, request, value, sequence);
    if (refusal === undefined) fake.cluster.values.set(key, bytes);
    else if (!isRepeat) note(ledger.refused, value);
    return () => answerSet(request, refusal);
  };
  server.script = (request) => {
    if (request.opcode !== Opcode.set && request.opcode !== Opcode.get) return undefined;
    const { bytes, isRepeat } = writeOf(request);
    const value = decoder.decode(bytes);
    if (request.opcode === Opcode.set && !isRepeat) note(ledger.received, value);
    if (!random.chance(badness)) {
      apply(request)();
      return 'handled';
    }
    switch (random.below(9)) {
      case 0:
      case 1:
      case 2: {
        const codes = ['overloaded', 'not-replica', 'wrong-epoch', 'unavailable', 'shutting-down'] as const;
        if (!isRepeat) note(ledger.refused, value);
        request.session.sendError(request, codes[random.below(codes.length)] ?? 'overloaded');
        break;
      }
      case 3:
        later(apply(request));
        break;
      case 4:
        apply(request);
        request.session.sendError(request, 'timeout', { outcome: 'unknown', retryable: true });
        break;
      case 5:
        apply(request);
        request.session.connection.destroy();
        break;
      case 6:
        request.session.connection.destroy();
        break;
      case 7:
        apply(request);
        break;
      default:
        request.session.sendRaw(new Uint8Array(32).fill(random.below(256)));
    }
    return 'handled';
  };
}

interface Outcome {
  readonly key: string;
  readonly value: string;
  readonly result: 'done' | MemDbError;
}

async function checkCalls(t: ExecutionContext, repeatWrites: boolean): Promise<void> {
  let repeats = 0;
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 1_000_000 }), async (seed) => {
      const fake = new FakeWorld(3, seed);
      const { random, network } = fake.world;
      const ledger = new Ledger();
      network.behaviour.retainChance = 0.1;
      network.behaviour.splitChance = 0.5;
      const db = await fake.connect({
        connectionsPerNode: 1 + random.below(2),
        maxInFlight: 1 + random.below(20),
        repeatWrites,
      });
      const badness = random.chance(0.3) ? 0.5 : 0.05;
      for (const server of fake.cluster.servers) misbehave(fake, server, ledger, random, badness);

      const writes: Promise<Outcome>[] = [];
      const reads: Promise<boolean>[] = [];
      for (let index = 0; index < 120; index++) {
        const key = KEYS[random.below(KEYS.length)] ?? 'a';
        const value = `${key}${index}`;
        const timeoutMs = 20 + random.below(400);
        if (random.chance(0.6)) {
          const write = db.set(key, value, { timeoutMs });
          writes.push(
            write.then(
              () => ({ key, value, result: 'done' as const }),
              (result: MemDbError) => ({ key, value, result }),
            ),
          );
        } else {
          const read = db.get(key, { timeoutMs });
          reads.push(
            read.then(
              (got) => t.true(got === undefined || got.startsWith(key), `${key} gave ${got}`),
              (error: MemDbError) => t.is(error.outcome, 'not-applied'),
            ),
          );
        }
        if (random.chance(0.02)) fake.world.pause(`n${1 + random.below(3)}`);
        if (random.chance(0.2)) await fake.pass(random.below(10));
        if (random.chance(0.05)) for (const server of fake.cluster.servers) fake.world.resume(`n${server.number}`);
      }
      const startMs = fake.world.nowMs;
      const outcomes = await fake.settle(Promise.all(writes));
      await fake.settle(Promise.all(reads));
      t.true(fake.world.nowMs - startMs < 500, 'every operation ended by its time limit');

      for (const server of fake.cluster.servers) {
        misbehave(fake, server, ledger, random, 0);
        fake.world.resume(`n${server.number}`);
      }
      await fake.pass(3000);
      const done: string[] = [];
      for (const [at, { value, result }] of outcomes.entries()) {
        const times = ledger.received.get(value) ?? 0;
        const refusals = ledger.refused.get(value) ?? 0;
        t.true(times <= refusals + 1, `${value} was sent ${times} times and refused ${refusals} times`);
        t.is(ledger.applied.indexOf(value), ledger.applied.lastIndexOf(value), `${value} was applied twice`);
        const isApplied = ledger.applied.includes(value);
        if (result === 'done') {
          const isOverwritten = outcomes
            .slice(at + 1)
            .some((later) => later.value[0] === value[0] && later.result === 'done');
          // Of the writes that wait next to each other on a key, a client sends only the last.
          t.true(isApplied || isOverwritten, `${value} was acknowledged and not applied`);
          if (isApplied) done.push(value);
        } else {
          t.true(result instanceof MemDbError);
          if (result.outcome === 'not-applied') t.false(isApplied, `${value}: ${result.message}`);
        }
      }
      for (const key of KEYS) {
        const called = done.filter((value) => value.startsWith(key));
        const applied = ledger.applied.filter((value) => called.includes(value));
        t.deepEqual(applied, called, `writes to ${key} were applied in another order than called`);
      }
      t.is(db.stats.inProgress, 0);
      t.is(db.stats.queued, 0);
      repeats += ledger.repeats;
      t.is(await fake.settle(db.set('a', 'at last').then(() => db.get('a'))), 'at last');
      await fake.settle(db.close());
      t.is(
        fake.cluster.servers.reduce((sum, server) => sum + server.sessions.size, 0),
        0,
      );
    }),
    { numRuns: 60 },
  );
  t.is(repeats > 0, repeatWrites);
}

async function checkBatch(t: ExecutionContext, repeatWrites: boolean): Promise<void> {
  let repeats = 0;
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 1_000_000 }), async (seed) => {
      const fake = new FakeWorld(3, seed);
      const { random } = fake.world;
      const db = await fake.connect({ timeoutMs: 300, repeatWrites });
      const ledger = new Ledger();
      for (const server of fake.cluster.servers) {
        server.script = (request) => {
          // A key that is repeated becomes a set of its own.
          if (request.opcode !== Opcode.setMany && request.opcode !== Opcode.set) return undefined;
          if (random.chance(0.1)) {
            request.session.connection.destroy();
            return 'handled';
          }
          if (random.chance(0.1)) return 'handled';
          const write = (key: string): MemDbError | undefined => {
            if (random.chance(0.1)) return new MemDbError('overloaded', 'Again.');
            if (random.chance(0.05)) return new MemDbError('timeout', 'Who knows.');
            return ledger.write(fake.cluster, request, key, key);
          };
          if (request.opcode === Opcode.set) answerSet(request, write(request.key));
          else
            request.session.sendBatch(request, (entry) => {
              const error = write(entry.key);
              return error === undefined ? server.serveEntry(request, entry) : { kind: 'error', error };
            });
          return 'handled';
        };
      }
      const keys = Array.from({ length: 200 }, (_, index) => `key:${index}`);
      const results = await fake.settle(resultsOf(db.setMany(keys.map((key) => [key, 'x'] as const))));
      t.deepEqual(
        results.map(({ key }) => key),
        keys,
      );
      const applied = new Set(ledger.applied);
      t.is(applied.size, ledger.applied.length, 'a key was applied twice');
      repeats += ledger.repeats;
      for (const { key, error } of results) {
        if (error === undefined) t.true(applied.has(key as string));
        else if (error.outcome === 'not-applied') t.false(applied.has(key as string));
      }
      t.is(db.stats.inProgress, 0);
      await fake.settle(db.close());
    }),
    { numRuns: 40 },
  );
  t.is(repeats > 0, repeatWrites);
}

for (const repeatWrites of [true, false]) {
  const faults = `under random faults, ${repeatWrites ? 'with' : 'without'} repeats,`;
  test(
    `${faults} a client reports true outcomes, applies no write twice, keeps order and leaks nothing`,
    checkCalls,
    repeatWrites,
  );
  test(`${faults} a batch has a result for every key, and not-applied keys have no effect`, checkBatch, repeatWrites);
}

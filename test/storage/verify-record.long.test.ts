import {
  decodeTransferList,
  encodeTransferListRequest,
  FRESH_SERIAL_STATE,
  Namespace,
  Opcode,
  SerialContent,
  type SerialState,
  type TransferVersion,
  type WireTopology,
} from '@memdb/protocol';
import test, { type ExecutionContext } from 'ava';
import type { PeerRequest } from '../../src/cluster/links/peer-request.js';
import { TransferSource } from '../../src/cluster/rebalance/transfer-source.js';
import { Replica } from '../../src/keys/replica.js';
import { KeyValue } from '../../src/model/key-value.js';
import { RECORD_HEADER_BYTES, RecordKind, recordCounter, recordKeyLength, recordNode } from '../../src/model/record.js';
import { HeldReplies } from '../../src/requests/held-replies.js';
import { ANTI_ENTROPY_BUCKETS } from '../../src/storage/index/partition-digests.js';
import { NO_WATERMARK } from '../../src/storage/index/watermarks.js';
import type { VersionListEntry } from '../../src/storage/partition-versions.js';
import type { RecordRun } from '../../src/storage/peer-record-appender.js';
import { CounterStore } from '../harness/simulator/checks/counter-store.js';
import { flipInMemory, type Place, places, unlessEnded } from '../harness/simulator/faults/flip-bits.js';
import { testReplies } from '../harness/support/reply-sink.js';
import { bytesOf, type StorageSettings, viewOf } from '../harness/support/storage-world.js';

const PARTITIONS = 4;
/** Stores the next state of a serial key, or of the register of a counter. */
function decide(store: CounterStore, namespace: number, name: string, change: Partial<SerialState>): void {
  const { world } = store;
  const key = bytesOf(name);
  const hash = namespace === Namespace.counter ? store.hashOf(name) : world.hashOf(name);
  const promised = { counter: ++store.clock, node: 1, generation: 1 };
  const held = world.store.serial.read(namespace, hash, viewOf(key), 0, key.length);
  world.store.serial.appendState(namespace, hash, key, { ...held, promised, ...change });
}

/** A state with this value, accepted in the next ballot. */
function accepted(store: CounterStore, value: Uint8Array | undefined): Partial<SerialState> {
  const ballot = { counter: store.clock + 1, node: 1, generation: 1 };
  const content = value === undefined ? SerialContent.tombstone : SerialContent.value;
  const stamp = { counter: ballot.counter, node: 1 };
  return { accepted: ballot, isVote: true, content, stamp, value: value ?? FRESH_SERIAL_STATE.value };
}

/** A store whose first segment ends with a record of each kind: a damaged length leads out of its memory. */
function filled(settings: StorageSettings = {}): CounterStore {
  const store = new CounterStore(1, 1, { partitions: PARTITIONS, ...settings });
  const { world } = store;
  const fill = (key: string): number => world.set(key, 'x'.repeat(9000), ++store.clock);
  for (let index = 0; index < 14; index++) fill(`long ${index}`);
  world.set('plain', 'value', ++store.clock);
  world.set('expiring', 'value', ++store.clock, 1, Date.UTC(2030, 0, 1));
  world.delete('deleted', ++store.clock);
  decide(store, Namespace.key, 'serial', accepted(store, bytesOf('value')));
  decide(store, Namespace.key, 'deleted serial', accepted(store, undefined));
  decide(store, Namespace.key, 'promised', {});
  decide(store, Namespace.counter, 'register', accepted(store, new Uint8Array(8)));
  store.add('counter', 5n);
  fill('behind');
  world.settle();
  return store;
}

/** The records at the end of the first segment. */
function small({ world }: CounterStore): Place[] {
  return places(world.store).filter(({ bytes }) => bytes < 1000);
}

/** Counts from now on how often records are read. */
function countReads({ world }: CounterStore): () => number {
  let reads = 0;
  for (const segment of new Set(places(world.store).map((place) => place.segment))) {
    const { view } = segment;
    const get = (): DataView => {
      reads++;
      return view;
    };
    Object.defineProperty(segment, 'view', { get });
  }
  return () => reads;
}

/** Flips each bit after the checksum in each of these records, calls `visit`, and flips it back. */
function eachFlip(store: CounterStore, visit: (what: string) => void): void {
  for (const place of small(store)) {
    for (let byte = 8; byte < Math.min(place.bytes, 56); byte++) {
      for (let bit = 0; bit < 8; bit++) {
        const before = place.segment.bytes[place.offset + byte];
        flipInMemory(place, byte, bit);
        visit(`${place.key}, bit ${bit} of byte ${byte}`);
        place.segment.bytes[place.offset + byte] = before;
      }
    }
  }
}

/** Bits that change the kind, length, key length, stamp or flag of a record. */
const SIGNIFICANT_BITS = [
  [8, 6],
  [11, 4],
  [11, 5],
  [11, 6],
  [11, 7],
  [12, 1],
  [13, 7],
  [14, 3],
  [16, 0],
  [23, 1],
] as const;

test('a flipped bit never marks a wrong key as lagging, which would start a Paxos round for it', (t) => {
  const store = filled();
  const { partitionVersions, lagging } = store.world.store;
  const buckets = Array.from({ length: PARTITIONS * ANTI_ENTROPY_BUCKETS }, (_, at) => at);
  const list = (at: number): VersionListEntry[] =>
    partitionVersions.listBucketVersions(Math.floor(at / ANTI_ENTROPY_BUCKETS), at % ANTI_ENTROPY_BUCKETS, 1000);
  const filledOnes = buckets.filter((at) => list(at).length > 0);
  const noted = (): string[] =>
    [...lagging.all()].map(({ namespace, key }) => `${namespace} ${Buffer.from(key).toString()}`);
  t.deepEqual(noted(), ['0 promised']);
  eachFlip(store, (what) => {
    unlessEnded(() => filledOnes.map(list));
    t.deepEqual(noted(), ['0 promised'], what);
  });
});

test('a purge never erases a value that only looks deleted or expired because of a flipped bit', (t) => {
  const live = ['plain', 'expiring', 'serial'];
  for (const name of live) {
    for (const [byte, bit] of [...SIGNIFICANT_BITS, [22, 5], [31, 0], [31, 1], [37, 0]]) {
      const store = filled({ partitions: 1 });
      const place = small(store).find(({ key }) => key === name);
      if (place === undefined) return t.fail();
      flipInMemory(place, byte, bit);
      const erased = unlessEnded(() => store.world.purge({ cutoffMs: Date.UTC(2029, 0, 1) }));
      // Two deletions and a bare promise.
      t.true(erased === 'ended' || erased === 3, `${name}, bit ${bit} of byte ${byte}: ${erased}`);
    }
  }
});

test('a flipped bit never yields an eviction candidate with a wrong key or stamp', (t) => {
  const store = filled({ eviction: 'allkeys-lru' });
  const { world } = store;
  const { candidates } = world.store;
  const evicted = (): string[] => {
    const found: string[] = [];
    for (let partition = 0; partition < PARTITIONS; partition++) {
      candidates.slot = 0;
      while (!candidates.isAtEnd(partition)) {
        if (!candidates.next(partition, 64) || candidates.segment === undefined) continue;
        const { segment, offset } = candidates;
        const { bytes, view } = segment;
        const key = Buffer.from(bytes.buffer, bytes.byteOffset + offset + RECORD_HEADER_BYTES).toString(
          'latin1',
          0,
          recordKeyLength(view, offset),
        );
        found.push(`${key} ${recordCounter(view, offset)}/${recordNode(view, offset)}`);
      }
    }
    return found;
  };
  // The clock hand spares newly written keys for one pass.
  evicted();
  const sound = new Set(evicted());
  t.is(sound.size, 18);
  eachFlip(store, (what) => {
    const found = unlessEnded(evicted);
    if (found !== 'ended') for (const each of found) t.true(sound.has(each), `${what}: ${each}`);
  });
});

test('a flipped bit never reaches the version lists of anti-entropy', (t) => {
  const store = filled();
  const { partitionVersions } = store.world.store;
  const buckets = Array.from({ length: PARTITIONS * ANTI_ENTROPY_BUCKETS }, (_, at) => at);
  const list = (at: number): VersionListEntry[] =>
    partitionVersions.listBucketVersions(Math.floor(at / ANTI_ENTROPY_BUCKETS), at % ANTI_ENTROPY_BUCKETS, 1000);
  const filledOnes = buckets.filter((at) => list(at).length > 0);
  const sound = filledOnes.map(list);
  const versions = sound.flat();
  eachFlip(store, (what) => {
    const found = unlessEnded(() => {
      for (let partition = 0; partition < PARTITIONS; partition++)
        partitionVersions.localVersionsOfKeys(partition, versions);
      return filledOnes.map(list);
    });
    if (found !== 'ended') t.deepEqual(found, sound, what);
  });
});

test("a flipped bit in a stored Paxos state is never copied into the key's next state", (t) => {
  const taken = (name: string, source: RecordRun['source'], flip: (place: Place) => void): SerialState => {
    const store = filled();
    const place = small(store).find(({ key }) => key === name);
    if (place === undefined) throw new Error('it is not there');
    flip(place);
    const { serial } = store.world.store;
    const key = bytesOf(name);
    const namespace = name === 'register' ? Namespace.counter : Namespace.key;
    const hash = namespace === Namespace.counter ? store.hashOf(name) : store.world.hashOf(name);
    store.clock = 1000;
    const received = { ...FRESH_SERIAL_STATE, ...accepted(store, new Uint8Array(8)) };
    store.world.takeState(name, { ...received, promised: received.accepted }, source, namespace);
    return serial.read(namespace, hash, viewOf(key), 0, key.length);
  };
  for (const name of ['serial', 'deleted serial', 'promised', 'register']) {
    for (const source of ['stream', 'relay', 'transfer'] as const) {
      const expected = taken(name, source, () => {});
      t.is(expected.accepted.counter, 1001);
      for (let byte = 8; byte < 50; byte++) {
        const state = unlessEnded(() => taken(name, source, (place) => flipInMemory(place, byte, byte % 8)));
        if (state !== 'ended') t.deepEqual(state, expected, `${name}, byte ${byte}`);
      }
    }
  }
});

test("a flipped bit in a stored stamp never makes a peer's version count as duplicate or superseded", (t) => {
  // The stamp of the version that is held becomes 47; both are newer than it was.
  for (const counter of [46, 47]) {
    const store = filled();
    const { world } = store;
    store.clock = 1000;
    world.set('later', 'value', store.clock);
    const place = small(store).find(({ key }) => key === 'plain');
    if (place === undefined) return t.fail();
    t.is(place.segment.view.getUint32(place.offset + 16, true), 15);
    flipInMemory(place, 16, 5);
    const peer = new CounterStore(2, 1, { partitions: PARTITIONS });
    peer.world.set('plain', 'new', counter);
    t.is(
      unlessEnded(() => store.catchUp(peer)),
      'ended',
    );
  }
});

test('the checksum of a stored record is verified again for each batch that a peer sends', (t) => {
  const store = filled();
  store.world.set('later', 'value', 1000);
  const place = small(store).find(({ key }) => key === 'plain');
  if (place === undefined) return t.fail();
  const peer = new CounterStore(2, 1, { partitions: PARTITIONS });
  peer.world.set('plain', 'old', 1);
  store.catchUp(peer);
  flipInMemory(place, 16, 5);
  t.is(
    unlessEnded(() => store.catchUp(peer)),
    'ended',
  );
});

test('the checksum of a large stored value is verified only once when a peer sends many older versions in one batch', (t) => {
  const store = new CounterStore(1, 1, { partitions: 1 });
  store.world.set('key', 'x'.repeat(50_000), 1000);
  store.world.settle();
  const [{ segment }] = places(store.world.store);
  let words = 0;
  const getInt32 = segment.view.getInt32.bind(segment.view);
  segment.view.getInt32 = (offset, littleEndian) => {
    words++;
    return getInt32(offset, littleEndian);
  };
  const peer = new CounterStore(2, 2, { partitions: 1 });
  for (let counter = 1; counter <= 100; counter++) peer.world.set('key', 'old', counter);
  peer.world.settle();
  const [first, ...others] = places(peer.world.store);
  const end = first.offset + first.bytes + others.reduce((sum, { bytes }) => sum + bytes, 0);
  const run = first.segment.bytes.slice(first.offset, end);
  let refused = 0;
  const onRefused = (): void => {
    refused++;
  };
  const { generation } = first.segment;
  store.world.store.ingestRun(
    {
      bytes: run,
      view: viewOf(run),
      start: 0,
      end: run.length,
      generation,
      offset: first.offset,
      source: 'stream',
      wallMs: 0,
    },
    onRefused,
  );
  t.is(refused, 100);
  t.true(words < 2 * 12_500, `${words} words`);
});

test('a flipped bit in a stored stamp never makes a replica skip a repair', (t) => {
  const store = filled();
  const { world } = store;
  world.set('later', 'value', 1000);
  const place = small(store).find(({ key }) => key === 'plain');
  if (place === undefined) return t.fail();
  flipInMemory(place, 16, 5);
  const replies = testReplies();
  const replica = new Replica(world.store, replies, new HeldReplies(replies), world.store.placement.hashSeed);
  const bytes = bytesOf('plainnew');
  const version = new KeyValue();
  Object.assign(version, { bytes, view: viewOf(bytes), keyLength: 5, valueStart: 5, valueLength: 3 });
  const stored = unlessEnded(() => replica.store(RecordKind.value, 46, 1, version));
  t.is(stored, 'ended');
});

/** The version lists that the store sends in a partition transfer, for these buckets and from this position on. */
function listed(
  t: ExecutionContext,
  { world }: CounterStore,
): (buckets: number, position: number) => TransferVersion[] {
  const { timers } = world.world.createPorts(`timers ${world.world.eventsRun}`);
  const { partitions, hashSeed } = world.store.placement;
  const owners = new Uint16Array(partitions).fill(1);
  const topology = { epoch: 1, partitions, replicas: 1, hashSeed, owners, pending: {} };
  const source = new TransferSource({ self: 1, store: world.store, timers }, topology as unknown as WireTopology);
  return (buckets, position) => {
    const versions: TransferVersion[] = [];
    const peerRequest: PeerRequest = {
      opcode: Opcode.transferList,
      correlation: 1,
      answer: (body) => {
        versions.push(...decodeTransferList(body, viewOf(body), 0, body.length).versions);
      },
      refuse: (_code, message) => t.fail(message),
    };
    for (let partition = 0; partition < partitions; partition++) {
      const place = { partition, position, bucketsLow: buckets, bucketsHigh: buckets };
      const request = encodeTransferListRequest({ floor: NO_WATERMARK, ...place });
      source.onRequest(peerRequest, request, viewOf(request), 0, request.length);
      world.run(10);
    }
    return versions;
  };
}

test('a flipped bit never reaches the version lists of a partition transfer', (t) => {
  const store = filled();
  let lists = listed(t, store);
  const sound = lists(0xffffffff, 0);
  t.is(sound.length, 23);
  for (const place of small(store)) {
    for (const [byte, bit] of SIGNIFICANT_BITS) {
      flipInMemory(place, byte, bit);
      t.is(
        unlessEnded(() => lists(0xffffffff, 0)),
        'ended',
        `${place.key}, bit ${bit} of byte ${byte}`,
      );
      flipInMemory(place, byte, bit);
      // As after a restart.
      lists = listed(t, store);
    }
  }
  t.deepEqual(lists(0xffffffff, 0), sound);
});

test('listing a later page of versions for a partition transfer does not read the whole partition', (t) => {
  const store = new CounterStore(1, 1, { partitions: 1 });
  for (let index = 0; index < 2000; index++) store.world.set(`key ${index}`, 'value', ++store.clock);
  store.world.settle();
  const lists = listed(t, store);
  const reads = countReads(store);
  t.true(lists(0xffffffff, 0xff000000).length > 0);
  t.true(reads() < 1000, `${reads()}`);
});

import {
  Consistency,
  CounterEntryList,
  encodeCounterEntries,
  Flag,
  Opcode,
  OutgoingBuffer,
  sumOfParts,
  viewOf,
  type WireTopology,
} from '@memdb/protocol';
import test from 'ava';
import { ReplicaSets } from '../../src/cluster/epochs/replica-sets.js';
import type { PeerLink } from '../../src/cluster/links/peer-link.js';
import { CounterReads, type CounterReadsOptions } from '../../src/counters/reads.js';
import { partsOfEntries } from '../../src/counters/sum.js';
import { Request } from '../../src/requests/request.js';
import { NullTelemetry } from '../harness/support/null-telemetry.js';
import { ReplySink, testReplies } from '../harness/support/reply-sink.js';
import { StorageWorld } from '../harness/support/storage-world.js';
import { writeFrame } from '../harness/support/wire.js';

const PARTITIONS = 16;
const NAME = Buffer.from('hits');
const HASH = 1;

/** Another replica, and the requests that it received. */
class Replica {
  isUp = true;
  readonly roundTrip = { ms: 0 };
  readonly out: OutgoingBuffer = new OutgoingBuffer();
  readonly asked: { opcode: number; id: number }[] = [];
  readonly number: number;

  constructor(number: number) {
    this.number = number;
  }

  begin(opcode: number, _flags: number, id: number, _deadlineMs: number, bodyBytes: number): number {
    this.asked.push({ opcode, id });
    return this.out.reserve(bodyBytes);
  }
}

/** Node 1 reads a counter whose replicas are nodes 1, 2 and 3. */
class Reading {
  readonly storage: StorageWorld = new StorageWorld(1);
  readonly replicas: readonly Replica[] = [2, 3].map((number) => new Replica(number));
  readonly sink: ReplySink = new ReplySink();
  readonly turn = { nowMs: 1, wallMs: 1, wake: (): void => {} };
  readonly reads: CounterReads;

  constructor() {
    this.storage.untilAdmitted();
    const replicas = new Uint16Array(3 * PARTITIONS).map((_, place) => 1 + (place % 3));
    const topology = {
      clusterId: new Uint8Array(16),
      epoch: 1,
      partitions: PARTITIONS,
      replicas: 3,
      owners: replicas,
      settings: [],
    } as unknown as WireTopology;
    const options = {
      self: 1,
      lamport: { current: 10 },
      sets: new ReplicaSets(topology, 1),
      zones: { nearestReplicas: () => replicas.subarray(0, 3) },
      health: { isDiskHung: () => false, roundTripMs: () => 0, stalledAmong: () => 0 },
      links: [undefined, undefined, ...this.replicas],
      reachable: (member: number) => this.replicas[member - 2].isUp,
      replies: testReplies(),
      turn: this.turn,
      deadlines: { isOverdue: ({ deadlineMs }: { deadlineMs: number }) => deadlineMs <= this.turn.nowMs },
      store: this.storage.store,
      telemetry: new NullTelemetry(),
      onOwnWritesRecovered: () => {},
    };
    this.reads = new CounterReads(options as unknown as CounterReadsOptions);
  }

  /** This node holds the entry, but not durably yet. */
  hold(entries: CounterEntryList): void {
    this.storage.store.entries.merge(HASH, NAME, 0, NAME.length, entries, 0);
  }

  start(opcode: number = Opcode.counterGet): void {
    const request = new Request();
    request.target = this.sink;
    request.opcode = opcode;
    request.consistency = Consistency.quorum;
    request.deadlineMs = 5000;
    Object.assign(request.keyValue, { bytes: NAME, keyLength: NAME.length, hash: HASH });
    this.reads.read(request);
  }

  /** The replica answers its latest request. */
  answer(replica: Replica, entries: CounterEntryList): void {
    const { opcode, id } = replica.asked[replica.asked.length - 1];
    const out = new OutgoingBuffer();
    writeFrame(out, opcode, Flag.reply, id, 0, 0, 1, encodeCounterEntries(entries, undefined));
    this.reads.onReply(replica as unknown as PeerLink, out.bytes, out.view, 0, out.end);
  }

  acknowledgeRepair(replica: Replica): void {
    const { opcode, id } = replica.asked[replica.asked.length - 1];
    const out = new OutgoingBuffer();
    writeFrame(out, opcode, Flag.reply, id, 0, 0, 1, new Uint8Array(0));
    this.reads.onReadRepairAcknowledged(replica as unknown as PeerLink, out.view, 0, out.end);
  }

  /** Syncs this node's log. */
  sync(): void {
    this.storage.store.commit();
    this.storage.run();
    this.reads.onDurable();
  }

  get answers(): number {
    this.sink.flush();
    return this.sink.received.length;
  }
}

function entry(counter: number, added: number, node = 3): CounterEntryList {
  const list = new CounterEntryList();
  list.push(node, 1, counter, 0, added, 0, 0);
  return list;
}

test('a counter read counts the local replica as up to date only once it has every merged entry durably', (t) => {
  const reading = new Reading();
  const [second, third] = reading.replicas;
  reading.hold(entry(1, 1));
  reading.start();
  reading.turn.nowMs += 100;
  reading.reads.sweep(reading.turn.nowMs);
  reading.answer(second, entry(1, 1));
  reading.answer(third, entry(2, 5));
  t.is(second.asked.at(-1)?.opcode, Opcode.counterMerge);
  reading.sync();
  t.is(reading.answers, 0);
  // Node 2 does not answer, so this node stores the newest entry itself.
  reading.reads.sweep(reading.turn.nowMs);
  t.is(reading.answers, 0);
  reading.sync();
  t.is(reading.answers, 1);
  t.is(Buffer.from(reading.sink.received[0].body).readBigInt64LE(), 5n);
});

test('a counter read keeps waiting for an unreachable replica as long as that replica may still return', (t) => {
  const reading = new Reading();
  const [second, third] = reading.replicas;
  third.isUp = false;
  reading.start();
  second.isUp = false;
  reading.reads.onLost(2);
  t.is(reading.answers, 0);
  third.isUp = true;
  reading.turn.nowMs += 100;
  reading.reads.sweep(reading.turn.nowMs);
  reading.answer(third, entry(2, 5));
  reading.sync();
  t.is(reading.answers, 1);
  t.is(Buffer.from(reading.sink.received[0].body).readBigInt64LE(), 5n);
});

test('a counter read leaves out what this node has added since, although another replica has it already', (t) => {
  const reading = new Reading();
  const [second] = reading.replicas;
  reading.hold(entry(10, 1, 1));
  reading.start();
  reading.hold(entry(11, 6, 1));
  reading.sync();
  reading.answer(second, entry(11, 6, 1));
  if (reading.answers === 0) reading.acknowledgeRepair(second);
  t.is(reading.answers, 1);
  t.is(Buffer.from(reading.sink.received[0].body).readBigInt64LE(), 1n);
});

test('the deletion of a counter spares what this node has added since, also when it begins anew', (t) => {
  const reading = new Reading();
  reading.hold(entry(10, 1, 1));
  reading.start(Opcode.counterDelete);
  reading.hold(entry(11, 6, 1));
  reading.reads.onEpoch();
  reading.sync();
  for (const replica of reading.replicas) reading.answer(replica, entry(11, 6, 1));
  const held = new CounterEntryList();
  reading.storage.store.entries.collectEntries(HASH, viewOf(NAME), 0, NAME.length, held);
  t.is(sumOfParts(partsOfEntries(held, 0)), 5n);
});

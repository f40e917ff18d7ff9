import { VersionKind } from '@memdb/protocol';
import test from 'ava';
import { KeyRead, ReportedVersion } from '../../src/keys/read-state.js';

const SET = {
  index: 0,
  members: [1, 2, 3],
  selfIndex: 0,
  coordinates: true,
  currentMask: 0b111,
  nextMask: 0,
  majority: 2,
  nextMajority: 0,
};
const VALUE = new Uint8Array([118]);

/**
 * One replica reports an expired value, and another the watermark with which it purged that value. Read repair must not
 * write a tombstone with the value's stamp: it would win like an eviction, and give one stamp two contents.
 */
test('an expired value that one replica has purged reads as absent, and is not repaired into a tombstone', (t) => {
  const read = new KeyRead({ bytes: 0 });
  read.set = SET;
  read.clear();
  read.answers = [];
  const reported = new ReportedVersion();
  Object.assign(reported, {
    kind: VersionKind.value,
    counter: 964,
    node: 1,
    expiresAtMs: 5000,
    bytes: VALUE,
    view: new DataView(VALUE.buffer, VALUE.byteOffset),
    length: 1,
  });
  read.recordReplicaVersion(0, reported);
  Object.assign(reported, { kind: VersionKind.never, expiresAtMs: 0, length: 0 });
  read.recordReplicaVersion(1, reported);
  t.is(read.kind, VersionKind.value);
  // Also where the clock of the coordinator is behind.
  t.false(read.hasValue(4000));
  t.is(read.holders, 0b11);
  const answer = read.buildQuorumGetReply(4000);
  t.is(answer.value, undefined);
  t.true(answer.agreed);
});

test('a value that the replicas still hold reads as absent from its expiry on', (t) => {
  const read = new KeyRead({ bytes: 0 });
  read.set = SET;
  read.clear();
  const version = { kind: VersionKind.value, counter: 964, node: 1, expiresAtMs: 5000 };
  for (const at of [0, 1]) read.recordReplicaVersion(at, Object.assign(new ReportedVersion(), version));
  t.deepEqual(
    [4999, 5000, 60_000].map((wallMs) => read.hasValue(wallMs)),
    [true, false, false],
  );
});

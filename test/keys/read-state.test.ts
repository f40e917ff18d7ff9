import { VersionKind } from '@memdb/protocol';
import test from 'ava';
import { KeyRead, ReportedVersion } from '../../src/keys/read-state.js';

const SET = {
  index: 0,
  members: [1, 2, 3],
  selfIndex: 0,
  coordinates: true,
  currentMask: 0b111,
  next: 0,
  majority: 2,
  nextMajority: 0,
};
const VALUE = new Uint8Array([118]);

/**
 * A read that met an expired value on one replica, and the purge watermark with which another had purged that very value, wrote a
 * tombstone with the stamp of the value back. Evictions made such a tombstone the newer version: one stamp, two contents.
 * Found by `npm run sim -- --seed 524974565` and `--seed 620395570`.
 */
test('a value that expired and was purged on one replica stays what it is on the others, and counts as over', (t) => {
  const read = new KeyRead({ bytes: 0 });
  read.set = SET;
  read.clear();
  read.answers = [];
  const told = new ReportedVersion();
  Object.assign(told, { kind: VersionKind.value, counter: 964, node: 1, expiresAtMs: 5000, bytes: VALUE, length: 1 });
  read.vote(0, told);
  Object.assign(told, { kind: VersionKind.never, expiresAtMs: 0, length: 0 });
  read.vote(1, told);
  t.is(read.kind, VersionKind.value);
  // Also where the clock of the coordinator is behind.
  t.false(read.hasValue(4000));
  t.is(read.holders, 0b11);
  const answer = read.report(4000);
  t.is(answer.value, undefined);
  t.true(answer.agreed);
});

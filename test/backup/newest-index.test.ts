import { byteText, keyHash, viewOf } from '@memdb/protocol';
import test from 'ava';
import * as fc from 'fast-check';
import { BackupContents } from '../../src/backup/contents/backup-contents.js';
import type { LocalBackup } from '../../src/backup/local-backup.js';
import { Spool } from '../../src/backup/spool.js';
import { contentHash } from '../../src/model/content-hash.js';
import {
  paddedRecordBytes,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordSalt,
  writeRecordHeader,
} from '../../src/model/record.js';
import type { ScratchFile } from '../../src/ports/scratch-file.js';
import { SEGMENT_HEADER_BYTES, segmentPath } from '../../src/storage/log/segment-header.js';
import { memoryScratchFile } from '../harness/support/memory-store.js';
import { StorageWorld } from '../harness/support/storage-world.js';

interface Version {
  readonly key: string;
  readonly counter: number;
  readonly node: number;
  readonly isDeleted: boolean;
}

const textOf = ({ counter, node }: Version): string => `${counter}/${node}`;

function firstSegmentHeader(): Uint8Array {
  const storage = new StorageWorld(1);
  storage.set('key', 'value', 1);
  storage.close();
  return storage.world.createPorts('n1').disk.read(segmentPath(1)).subarray(0, SEGMENT_HEADER_BYTES);
}

function segmentOf(header: Uint8Array, versions: readonly Version[]): Buffer {
  let offset = header.length;
  const records = versions.map((version, at) => {
    const { key, counter, node, isDeleted } = version;
    const body = isDeleted ? key : key + textOf(version);
    const record = Buffer.alloc(paddedRecordBytes(RECORD_HEADER_BYTES + body.length));
    const view = viewOf(record);
    writeRecordHeader(
      view,
      0,
      isDeleted ? RecordKind.tombstone : RecordKind.value,
      RECORD_HEADER_BYTES + body.length,
      key.length,
      counter,
      node,
      0,
    );
    record.write(body, RECORD_HEADER_BYTES);
    view.setUint32(0, at + 1, true);
    view.setUint32(4, contentHash(view, 8, record.length) + recordSalt(1, offset, at + 1), true);
    offset += record.length;
    return record;
  });
  return Buffer.concat([header, ...records]);
}

/** What a restore finds in logs of one segment each, and how often it has read one. */
function restored(files: readonly Buffer[], indexBytesMax: number, scratch: ScratchFile = memoryScratchFile()) {
  let reads = 0;
  const read = (file: string): Uint8Array => {
    reads++;
    return files[Number(file)];
  };
  const nodes = files.map(({ length }, number) => ({
    node: '',
    number,
    lastLsn: 0,
    segments: [{ file: `${number}`, generation: 1, bytes: length }],
  }));
  const backup: LocalBackup = {
    disk: { read } as LocalBackup['disk'],
    directory: 'B',
    manifest: { format: 1, cluster: '', epoch: 1, begun: '', nodes },
    spool: new Spool(() => scratch),
  };
  const contents = new BackupContents(backup, { indexBytesMax, nowMs: () => 0 });
  const found = [...contents.entries()].map(
    (entry) => `${byteText(entry.key)} ${entry.kind === 'key' && byteText(entry.value)}`,
  );
  return { found: found.sort(), deleted: contents.counts.deleted, reads };
}

test('a restore finds the newest version of each key once, and reads no log more often for lack of memory', async (t) => {
  const header = firstSegmentHeader();
  const version = fc.record({
    key: fc.nat(400).map((key) => `k${key}`.padEnd(1 + (key % 60), '.')),
    counter: fc.integer({ min: 1, max: 50 }),
    node: fc.integer({ min: 1, max: 3 }),
    isDeleted: fc.boolean(),
  });
  const logs = fc.array(fc.array(version, { maxLength: 300, size: 'max' }), { maxLength: 4 });
  // An eviction has the stamp of its value, and beats it.
  const rankOf = ({ counter, node, isDeleted }: Version): number => 100 * counter + 10 * node + Number(isDeleted);
  await fc.assert(
    fc.property(logs, fc.integer({ min: 200, max: 40_000 }), (all, bytesMax) => {
      const ranked = all.flat().sort((one, other) => rankOf(one) - rankOf(other));
      const newest = [...new Map(ranked.map((one) => [one.key, one])).values()];
      const { found, deleted, reads } = restored(
        all.map((log) => segmentOf(header, log)),
        bytesMax,
      );
      t.deepEqual(found, newest.flatMap((one) => (one.isDeleted ? [] : `${one.key} ${textOf(one)}`)).sort());
      t.is(deleted, newest.length - found.length);
      t.true(reads <= 3 * all.length);
    }),
    { numRuns: 60 },
  );
});

test('a restore tells apart keys with the same hash', (t) => {
  const seen = new Map<number, string>();
  const keys: string[] = [];
  for (let at = 1e9; keys.length === 0; at++) {
    const bytes = Buffer.from(`${at}`);
    const hash = keyHash(bytes, viewOf(bytes), 0, bytes.length, 0) >>> 2;
    if (seen.has(hash)) keys.push(`${seen.get(hash)}`, `${at}`);
    seen.set(hash, `${at}`);
  }
  const versions = [...keys, ...keys].map((key, at) => ({ key, counter: at + 1, node: 1, isDeleted: false }));
  t.deepEqual(restored([segmentOf(firstSegmentHeader(), versions)], 1000).found, [`${keys[0]} 3/1`, `${keys[1]} 4/1`]);
});

test('a restore says so if its temporary file is full or has changed, and a small index needs none', (t) => {
  const versions = Array.from({ length: 200 }, (_, at) => ({ key: `k${at}`, counter: 1, node: 1, isDeleted: false }));
  const [files, file] = [[segmentOf(firstSegmentHeader(), versions)], memoryScratchFile()];
  const append = (): never => {
    throw new Error('ENOSPC');
  };
  t.is(restored(files, 2 ** 20, { ...file, append }).found.length, 200);
  t.throws(() => restored(files, 1000, { ...file, append }), { message: /ENOSPC. Set TMPDIR/ });
  t.throws(() => restored(files, 1000, { ...file, read: (...range) => file.read(...range).fill(9, 7, 8) }), {
    message: /has changed/,
  });
});

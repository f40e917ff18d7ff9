import { encodeAuditTable, viewOf } from '@memdb/protocol';
import test from 'ava';
import type { OnPeerAnswer } from '../../src/cluster/links/outgoing-requests.js';
import { PartitionCopyTask } from '../../src/cluster/rebalance/partition-fill.js';
import { ANTI_ENTROPY_TABLE_WORDS } from '../../src/storage/index/partition-digests.js';
import { NO_WATERMARK } from '../../src/storage/index/watermarks.js';
import type { Store } from '../../src/storage/store.js';

for (const isDropped of [false, true])
  test(`a partition that is ${isDropped ? 'dropped amid its copy adopts no' : 'being copied adopts the'} watermark of its source`, (t) => {
    const table = new Int32Array(ANTI_ENTROPY_TABLE_WORDS);
    const asked: OnPeerAnswer[] = [];
    let [droppedLsn, adoptions] = [0, 0];
    const store = {
      droppedLsn: () => droppedLsn,
      partitionVersions: {
        watermarkOf: () => NO_WATERMARK,
        adoptPaxosPurgeWatermark: () => ++adoptions > 0,
        digestTableOf: () => table,
        bucketsWithBarePromise: () => new Set(),
      },
    } as unknown as Store;
    const task = new PartitionCopyTask({ partition: 0, sources: [1], needed: 1, isReplica: false }, true, {
      store,
      links: [],
      ask: (_member, _opcode, _body, done) => asked.push(done) > 0,
      onRecordsStored() {},
    });
    t.true(task.advance(0, () => true));
    if (isDropped) droppedLsn = 7;
    const bytes = encodeAuditTable({ partition: 0, floor: NO_WATERMARK, table });
    asked[0]({ bytes, view: viewOf(bytes), start: 0, end: bytes.length, epoch: 1 });
    t.is(adoptions, isDropped ? 0 : 1);
  });

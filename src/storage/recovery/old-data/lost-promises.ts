import { readCounter, viewOf } from '@memdb/protocol';
import { isPaxosRecordKind, kindOf, recordCounter, recordKindLength } from '../../../model/record.js';
import type { KeyDirectory } from '../../index/key-directory.js';
import { LOG_DIRECTORY } from '../../log/segment-header.js';
import { StorageError } from '../../log/storage-error.js';

/**
 * Name prefix of the meta records in which earlier releases listed, per partition, the keys whose Paxos promises were
 * lost to damage.
 */
const LOST_PROMISES_META_PREFIX = 'forgotten/';
/**
 * Size of one entry in a list of lost Paxos promises: the key's hash, and a ballot counter above any that may have
 * been promised.
 */
const LOST_PROMISE_ENTRY_BYTES = 16;

const LOST_PROMISES_MESSAGE =
  'Damage has cost this node what it promised for a serial key. Start version 0.1.0 on this data directory, wait until its metric memdb_lost_keys is 0, and upgrade then. Where that is not possible, start this version with an empty data directory, and run "memdb replace NODE".';

/**
 * Throws if an earlier release lost a key's Paxos promises to damage, and has accepted nothing for it since. This
 * release would vote as if it had promised nothing, and a decided value could be lost. Dropped partitions are exempt.
 */
export function throwIfPromisesWereLost(directory: KeyDirectory): void {
  const { metas, dropped } = directory;
  for (const name of metas.names.filter((each) => each.startsWith(LOST_PROMISES_META_PREFIX))) {
    if (metas.lsnOf(name) <= dropped[Number(name.slice(LOST_PROMISES_META_PREFIX.length))]) continue;
    const view = viewOf(metas.value(name) ?? new Uint8Array(0));
    for (let at = 0; at < view.byteLength; at += LOST_PROMISE_ENTRY_BYTES) {
      if (hasAcceptedBallotAbove(directory, readCounter(view, at), readCounter(view, at + 8))) continue;
      throw new StorageError('unsupported-format', LOG_DIRECTORY, 0, LOST_PROMISES_MESSAGE);
    }
  }
}

function hasAcceptedBallotAbove({ index, segments }: KeyDirectory, hash: number, counter: number): boolean {
  let isAbove = false;
  index.forEachKeyWithHash(hash, (location) => {
    const { view } = segments.segmentAt(location);
    const offset = segments.offsetAt(location);
    if (isPaxosRecordKind(kindOf(recordKindLength(view, offset))) && recordCounter(view, offset) > counter)
      isAbove = true;
  });
  return isAbove;
}

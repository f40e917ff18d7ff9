import { readCounter, viewOf } from '@memdb/protocol';
import { isConsensus, kindOf, recordCounter, recordKindLength } from '../../model/record.js';
import type { KeyDirectory } from '../index/key-directory.js';
import { LOG_DIRECTORY } from '../log/segment-header.js';
import { StorageError } from '../log/storage-error.js';

/** Meta records in which earlier versions noted acceptors that had forgotten their promises, by partition. */
const PREFIX = 'forgotten/';
/** An entry holds the key's hash and a ballot counter above all that the acceptor may have promised. */
const ENTRY_BYTES = 16;

const MESSAGE =
  'Damage has cost this node what it promised for a serial key. Start version 0.1.0 on this data directory, wait until its metric memdb_lost_keys is 0, and upgrade then. Where that is not possible, start this version with an empty data directory, and run "memdb replace NODE".';

/**
 * Throws if an earlier version lost a serial key's promises to damage, and has accepted nothing for it since. This
 * version would vote as if it had promised nothing, and a decided value could be lost. Dropped partitions are exempt.
 */
export function refuseLostPromises(directory: KeyDirectory): void {
  const { metas, dropped } = directory;
  for (const name of metas.names.filter((each) => each.startsWith(PREFIX))) {
    if (metas.lsnOf(name) <= dropped[Number(name.slice(PREFIX.length))]) continue;
    const view = viewOf(metas.value(name) ?? new Uint8Array(0));
    for (let at = 0; at < view.byteLength; at += ENTRY_BYTES) {
      if (hasAcceptedAbove(directory, readCounter(view, at), readCounter(view, at + 8))) continue;
      throw new StorageError('unsupported-format', LOG_DIRECTORY, 0, MESSAGE);
    }
  }
}

function hasAcceptedAbove({ index, segments }: KeyDirectory, hash: number, counter: number): boolean {
  let isAbove = false;
  index.eachOfHash(hash, (location) => {
    const { view } = segments.segmentAt(location);
    const offset = segments.offsetAt(location);
    if (isConsensus(kindOf(recordKindLength(view, offset))) && recordCounter(view, offset) > counter) isAbove = true;
  });
  return isAbove;
}

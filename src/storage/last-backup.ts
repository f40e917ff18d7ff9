import { readCounter, viewOf, writeCounter } from '@memdb/protocol';
import { RecordKind, recordBytes } from '../model/record.js';
import type { Store } from './store.js';

const META_NAME = 'last-backup';

/** When a backup that had read this node was last completed, in Unix milliseconds; undefined if none was. */
export function lastBackupAtMs(store: Pick<Store, 'meta'>): number | undefined {
  const value = store.meta(META_NAME);
  return value && readCounter(viewOf(value), 0);
}

/** Returns false if the log has no room. A node at its memory limit has room. */
export function noteBackup(store: Pick<Store, 'admission' | 'putMeta'>, nowMs: number): boolean {
  const value = new Uint8Array(8);
  if (store.admission(recordBytes(META_NAME.length, value.length), RecordKind.tombstone) !== 'ok') return false;
  writeCounter(viewOf(value), 0, Math.max(0, Math.floor(nowMs)));
  store.putMeta(META_NAME, value);
  return true;
}

import { readCounter, viewOf, writeCounter } from '@memdb/protocol';
import { RecordKind, recordBytes } from '../model/record.js';
import type { Store } from './store.js';

const META_NAME = 'last-backup';
/** The value is the time, and for an encrypted backup one more byte. */
const TIME_BYTES = 8;

/** When a backup that had read this node was last completed, in Unix milliseconds; undefined if none was. */
export function lastBackupAtMs(store: Pick<Store, 'meta'>): number | undefined {
  const value = store.meta(META_NAME);
  return value && readCounter(viewOf(value), 0);
}

export function isLastBackupEncrypted(store: Pick<Store, 'meta'>): boolean {
  return store.meta(META_NAME)?.[TIME_BYTES] === 1;
}

/** Returns false if the log has no room. A node at its memory limit has room. */
export function noteBackup(store: Pick<Store, 'admission' | 'putMeta'>, nowMs: number, isEncrypted: boolean): boolean {
  const value = new Uint8Array(TIME_BYTES + Number(isEncrypted)).fill(1, TIME_BYTES);
  if (store.admission(recordBytes(META_NAME.length, value.length), RecordKind.tombstone) !== 'ok') return false;
  writeCounter(viewOf(value), 0, Math.max(0, Math.floor(nowMs)));
  store.putMeta(META_NAME, value);
  return true;
}

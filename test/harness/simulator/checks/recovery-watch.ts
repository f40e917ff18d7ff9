import { keyHash, partitionOfHash } from '@memdb/protocol';
import { RecordKind } from '../../../../src/model/record.js';
import type { Node } from '../../../../src/node/node.js';
import { unlessEnded } from '../faults/flip-bits.js';
import type { BrokenPromises } from './broken-promise.js';
import { hashedKey } from './hashed-key.js';
import { orderOf, type SeenStamp, stampText } from './history.js';

interface Remembered {
  readonly versions: ReadonlyMap<string, SeenStamp>;
  /** For the keys that the node did not hold: the purge watermarks that it answered with. */
  readonly absent: ReadonlyMap<string, SeenStamp>;
  /** The highest counter that the node stamped a version with, durable or not. */
  readonly stamped: number;
}

/**
 * Compares a node's store at the end of a process with what the next process recovers:
 *
 * - Every record that the node called durable is there (docs/design/log.md#torn-tail-or-damage).
 * - No purged value comes back (docs/design/replication.md#purged-tombstones-stay-in-the-log).
 * - The clock is not below any stamp that the node may have issued (docs/design/quorum.md#stamps).
 */
export class RecoveryWatch {
  readonly #keys: readonly string[];
  readonly #forgets: boolean;
  readonly #broken: BrokenPromises;
  readonly #remembered: Map<string, Remembered> = new Map();

  /** `forgets`: durability is `interval`, so only synced records must survive. */
  constructor(keys: readonly string[], forgets: boolean, broken: BrokenPromises) {
    this.#keys = keys;
    this.#forgets = forgets;
    this.#broken = broken;
  }

  /** Call when the disk of a node is wiped. */
  forget(name: string): void {
    this.#remembered.delete(name);
  }

  /** Call before a process ends. */
  onEnd(name: string, node: Node): void {
    const { store } = node;
    if (store === undefined) return;
    const versions = new Map<string, SeenStamp>();
    const absent = new Map<string, SeenStamp>();
    for (const key of this.#keys) {
      const held = versionOf(node, key);
      if (held === undefined || isDropped(node)) continue;
      if (!isHeld(node)) absent.set(key, held);
      else if (this.#forgets ? store.found.lsn <= store.syncedLsn : store.found.durable) versions.set(key, held);
    }
    let stamped = this.#remembered.get(name)?.stamped ?? 0;
    const cursor = store.logCursor(0);
    while (cursor.next()) if (cursor.node === node.number) stamped = Math.max(stamped, cursor.counter);
    this.#remembered.set(name, { versions, absent, stamped });
  }

  /** Call when the next process has read its log. */
  onStart(name: string, node: Node): void {
    const remembered = this.#remembered.get(name);
    if (remembered === undefined) return;
    for (const [key, stamp] of remembered.versions) {
      const held = versionOf(node, key);
      if (held === undefined || orderOf(held, stamp) < 0) {
        const found = held === undefined ? 'nothing' : `@${stampText(held)}`;
        this.#broken.add(`${name} had @${stampText(stamp)} durably and recovered ${found}`, key);
      }
    }
    for (const [key, watermark] of remembered.absent) {
      const held = versionOf(node, key);
      // The record of a watermark may be lost. An expired value is then back until it is purged again.
      if (held === undefined || !isHeld(node) || orderOf(held, watermark) > 0) continue;
      const { kind, expiresAtMs } = node.store?.found ?? {};
      if (kind !== RecordKind.value || expiresAtMs !== 0) continue;
      this.#broken.add(`${name} had purged up to @${stampText(watermark)} and recovered @${stampText(held)}`, key);
    }
    const current = node.lamport?.current ?? 0;
    if (current < remembered.stamped) {
      this.#broken.add(`${name} goes on from counter ${current} although it had stamped ${remembered.stamped}`);
    }
  }
}

/** Whether the last lookup found a record of a dropped partition that is still being erased. */
function isDropped({ store, replication }: Node): boolean {
  if (store === undefined || replication === undefined) return false;
  const { keyStart, keyLength, bytes, view, lsn } = store.found;
  if (lsn === 0) return false;
  const { partitions, hashSeed } = store.placement;
  return lsn <= store.droppedLsn(partitionOfHash(keyHash(bytes, view, keyStart, keyLength, hashSeed), partitions));
}

/** Whether the last lookup found a record. */
function isHeld({ store }: Node): boolean {
  return store !== undefined && store.found.lsn > 0;
}

/** The stamp of a key, or the purge watermark if the key is absent. */
function versionOf({ store }: Node, key: string): SeenStamp | undefined {
  if (store === undefined) return undefined;
  const { bytes, view, hash } = hashedKey(key, store.placement);
  store.found.lsn = 0;
  if (unlessEnded(() => store.lookup(hash, view, 0, bytes.length)) === 'ended') return undefined;
  const { counter, node } = store.found;
  return { counter, node };
}

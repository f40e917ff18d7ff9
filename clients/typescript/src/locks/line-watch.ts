import { Buffer } from 'node:buffer';
import type { MemDbError } from '@memdb/protocol';
import type { Calls } from '../calls/calls.js';
import { KeyWatch } from '../calls/key-watch.js';
import { pollLogs } from '../calls/watch-source.js';
import type { ClientPorts } from '../ports.js';
import { pause } from '../request/retry.js';

export interface LineWatcher {
  onValue(value: Uint8Array, counter: number): void;
  /** The key may have changed in a way that only a read tells. */
  onDoubt(): void;
  onFailure(error: MemDbError): void;
  /** How long the next change may wait. */
  pauseMs(): number;
}

/** Reports the versions of one key until `signal` fires. After a gap it begins anew, since a listing scans all keys. */
export async function watchLine(
  calls: Calls,
  ports: ClientPorts,
  key: Uint8Array,
  signal: AbortSignal,
  watcher: LineWatcher,
): Promise<void> {
  const watchUntilGap = async (): Promise<boolean> => {
    const watch = new KeyWatch(calls, ports, { prefix: key, from: 'now', signal }, pollLogs, 'lock-watches');
    for await (const events of watch.batches()) {
      for (const { kind, keyBytes, bytes, stamp } of events) {
        if (kind === 'gap') return true;
        if (keyBytes !== undefined && Buffer.compare(keyBytes, key) !== 0) continue;
        // The stamp of a deletion may be a replica's purge watermark, which says nothing about its order.
        if (kind === 'put') watcher.onValue(bytes, stamp.counter);
        else watcher.onDoubt();
      }
      const pauseMs = watcher.pauseMs();
      if (pauseMs > 0) await pause(ports.timers, pauseMs, signal);
    }
    return false;
  };
  try {
    while (await watchUntilGap());
  } catch (error) {
    if (!signal.aborted) watcher.onFailure(error as MemDbError);
  }
}

import { readFileSync } from 'node:fs';
import type { EntryOrRejection } from '../../../src/migrate/entry.js';
import { Selection } from '../../../src/migrate/selection.js';
import { parseRedisUrl } from '../../../src/migrate/source/redis-address.js';
import { RedisSource, type RedisSourceOptions } from '../../../src/migrate/source/redis-source.js';
import { dialSocket } from '../../../src/platform/network/dial-socket.js';
import { SystemTimers } from '../../../src/platform/process/system-time.js';

export type SourceChanges = Partial<RedisSourceOptions> & { readonly timeoutMs?: number };

/** What `import --from` gives to its source. */
export function sourceOptions(url: string, { timeoutMs = 60_000, ...changes }: SourceChanges = {}): RedisSourceOptions {
  const address = parseRedisUrl(url, {
    password: undefined,
    onNote: () => {},
    timeoutMs,
    readFile: (path) => readFileSync(path),
  });
  const selection = new Selection({ source: address.db });
  return {
    address,
    selection,
    dial: dialSocket,
    timers: new SystemTimers(),
    nowMs: Date.now,
    onNote: () => {},
    ...changes,
  };
}

export async function* sourceAt(url: string, changes: SourceChanges = {}): AsyncGenerator<EntryOrRejection> {
  yield* (await RedisSource.open(sourceOptions(url, changes))).entries();
}

import { RespParser } from '@memdb/protocol';
import { listOf, textOf } from '../../../src/migrate/replies.js';
import type { RedisAddress } from '../../../src/migrate/source/redis-address.js';
import type { RedisPorts } from '../../../src/migrate/source/redis-connection.js';
import type { DialHandler } from '../../../src/ports/dial.js';

export const FAKE_ADDRESS = { host: 'source', port: 6379, timeoutMs: 1000 } as RedisAddress;

/** Ports in which every dial reaches a Redis in memory. `answer` gives the raw reply to a command. Time stands still. */
export function fakeSource(answer: (words: string[]) => string): RedisPorts {
  const dial = (_: unknown, handler: DialHandler) => {
    const parser = new RespParser();
    const write = (bytes: Buffer): void => {
      parser.push(bytes);
      for (let command = parser.next(); command !== undefined; command = parser.next()) {
        const reply = Buffer.from(answer(listOf(command).map((word) => textOf(word))));
        queueMicrotask(() => handler.onData(reply));
      }
    };
    return { write, destroy: () => {} };
  };
  return { dial, timers: { start: () => {}, stop: () => {} }, nowMs: () => 0 } as unknown as RedisPorts;
}

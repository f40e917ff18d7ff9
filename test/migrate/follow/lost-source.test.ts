import test from 'ava';
import { Deadlines } from '../../../src/migrate/follow/deadlines.js';
import { requireKeptKeys } from '../../../src/migrate/follow/lost-source.js';
import { Selection } from '../../../src/migrate/selection.js';
import { FAKE_ADDRESS, fakeSource } from './fake-source.js';

/** Checks a source that still has `kept` of the ten keys that MemDB has got from it. */
function checkSource(kept: number): Promise<void> {
  const ids = Array.from({ length: 10 }, (_, at) => `\0${at}`);
  const link = { name: 'source', shard: {}, finder: { current: FAKE_ADDRESS } };
  const keys = {
    idsWhere: (isWanted: (id: string) => boolean) => ids.filter(isWanted),
    target: { deadlines: new Deadlines(() => 0), existing: (asked: string[]) => Promise.resolve(asked) },
    options: { selection: new Selection({ source: 0, database: 0 }) },
  };
  const ports = fakeSource(([name, key]) => (name === 'exists' ? `:${Number(Number(key) < kept)}\r\n` : '+OK\r\n'));
  return requireKeptKeys(link as never, keys as never, ports);
}

test('a follower stops if its source has lost most of the keys, and goes on if that has kept half', async (t) => {
  for (const kept of [0, 4])
    await t.throwsAsync(checkSource(kept), { message: new RegExp(`lacks ${10 - kept} of 10 sampled keys`) });
  for (const kept of [5, 10]) await t.notThrowsAsync(checkSource(kept));
});

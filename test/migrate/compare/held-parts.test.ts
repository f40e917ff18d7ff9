import { isDeepStrictEqual } from 'node:util';
import test from 'ava';
import { Spool } from '../../../src/backup/spool.js';
import { HeldParts } from '../../../src/migrate/compare/held-parts.js';
import { memoryScratchFile } from '../../harness/support/memory-store.js';

test('held parts come back in their order, from memory and from the spool', (t) => {
  const parts = [1, 2, 3].map((number) => {
    const inner = {
      kind: 'key',
      key: Buffer.from([255]),
      value: Buffer.alloc(6 << 20, number),
      expiresAtMs: 7,
    } as const;
    const entry = {
      kind: 'space',
      extras: [],
      key: Buffer.from('t'),
      expiresAtMs: undefined,
      entries: [inner],
      number,
      hasMore: number < 3,
    } as const;
    return { place: 'line 1', entry };
  });
  const spool = new Spool(memoryScratchFile);
  const held = new HeldParts(spool);
  for (const part of parts) held.add(part);
  t.true(isDeepStrictEqual([...held], parts));
  t.is(spool.append(Buffer.alloc(1)) >> 20, 6, 'only the last part is in the spool');
});

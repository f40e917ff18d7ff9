import test from 'ava';
import { waiveDerivedLimit } from '../../src/node/derived-limit.js';
import type { NodeOptions } from '../../src/node/options.js';
import type { Store } from '../../src/storage/store.js';

const MiB = 2 ** 20;

test('a derived memory limit is waived only for data that has never fitted one', (t) => {
  const meta = new Map<string, Uint8Array>();
  const startWith = (liveMiB: number, isMemoryDerived = true): string | undefined =>
    waiveDerivedLimit(
      { liveBytes: liveMiB * MiB, meta: meta.get.bind(meta), putMeta: meta.set.bind(meta) } as unknown as Store,
      { config: { storage: { memoryBytesMax: 100 * MiB, isMemoryDerived } } } as NodeOptions,
    );
  t.is(startWith(200, false), undefined);
  t.regex(startWith(200) ?? '', /runs without a limit/);
  t.regex(startWith(95) ?? '', /runs without a limit/);
  t.is(startWith(50), undefined);
  t.is(startWith(100), undefined);
});

import test from 'ava';
import { openEncryptedScratchFile } from '../../src/platform/disk/encrypted-scratch-file.js';
import { memoryScratchFile } from '../harness/support/memory-store.js';

test('an encrypted scratch file gives back every range, and stores none in the clear', (t) => {
  const stored = memoryScratchFile();
  const file = openEncryptedScratchFile(stored);
  const content = Buffer.from('a secret value, '.repeat(5));
  for (const [start, end] of [
    [0, 5],
    [5, 37],
    [37, 80],
  ])
    file.append(content.subarray(start, end));
  for (let start = 0; start < content.length; start++)
    t.deepEqual(file.read(start, 21), content.subarray(start, start + 21));
  t.false(stored.read(0, 80).includes('secret'));
  t.notDeepEqual(stored.read(0, 16), stored.read(16, 16));
});

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import test from 'ava';

const MODULE = JSON.stringify(new URL('../../src/platform/process/v8-flags.js', import.meta.url).href);

/** V8's tag for cached code depends on its flags. */
async function changesFlags(calls: string, before = '') {
  const program = `
    import { cachedDataVersionTag } from 'node:v8';
    import { collectGarbageLessOften, fitInliningTo } from ${MODULE};
    ${before};
    const before = cachedDataVersionTag();
    ${calls};
    console.log(cachedDataVersionTag() === before ? 'unchanged' : 'changed');`;
  return await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program]);
}

test('V8 accepts the flag for the growth of its heap, which a small container does not get', async (t) => {
  t.like(await changesFlags('collectGarbageLessOften(2 ** 30)'), { stdout: 'changed\n', stderr: '' });
  t.like(await changesFlags('collectGarbageLessOften(2 ** 29)'), { stdout: 'unchanged\n', stderr: '' });
});

test('V8 inlines more only while a node is alone', async (t) => {
  t.like(await changesFlags('fitInliningTo(1)'), { stdout: 'changed\n', stderr: '' });
  t.like(await changesFlags('fitInliningTo(3)'), { stdout: 'unchanged\n', stderr: '' });
  t.like(await changesFlags('fitInliningTo(2)', 'fitInliningTo(1)'), { stdout: 'changed\n', stderr: '' });
});

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import test from 'ava';

const MODULE = JSON.stringify(new URL('../../src/platform/process/heap-growth.js', import.meta.url).href);

/** V8's tag for cached code depends on its flags. */
async function run(call: string) {
  const program = `
    import { cachedDataVersionTag } from 'node:v8';
    import { collectGarbageLessOften, keepGarbageYoung } from ${MODULE};
    const before = cachedDataVersionTag();
    ${call};
    console.log(cachedDataVersionTag() === before ? 'unchanged' : 'changed');`;
  return await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program]);
}

test('V8 accepts the flag for the growth of its heap, which a small container does not get', async (t) => {
  t.like(await run('collectGarbageLessOften(2 ** 30)'), { stdout: 'changed\n', stderr: '' });
  t.like(await run('collectGarbageLessOften(2 ** 29)'), { stdout: 'unchanged\n', stderr: '' });
});

test('V8 accepts the flag that keeps garbage young', async (t) => {
  t.like(await run('keepGarbageYoung()'), { stdout: 'changed\n', stderr: '' });
});

import { IDEMPOTENT_BYTES_MAX } from '@memdb/clustermanager/parts/limits.js';
import { IdempotentAnswers } from '@memdb/clustermanager/parts/requests/idempotency.js';
import test from 'ava';

const answer = (body: string) => ({ status: 200, contentType: 'application/json', body, mayRetry: false });

test('a retry gets the response of the first request without running, even while that is in flight', async (t) => {
  const answers = new IdempotentAnswers(() => 0);
  let acts = 0;
  const act = async () => answer(String(++acts));
  const both = await Promise.all([
    answers.answer('me', 'k', 'POST /a', act),
    answers.answer('me', 'k', 'POST /a', act),
  ]);
  t.deepEqual(both, [answer('1'), answer('1')]);
  t.is((await answers.answer('me', 'k', 'POST /a', act)).body, '1');
  t.is((await answers.answer('me', 'other', 'POST /a', act)).body, '2');
  t.is((await answers.answer('you', 'k', 'POST /a', act)).body, '3');
});

test('a reused idempotency key is refused, and cached responses expire and are bounded in number', async (t) => {
  let nowMs = 0;
  const answers = new IdempotentAnswers(() => nowMs);
  let acts = 0;
  const act = async () => answer(String(++acts));
  await answers.answer('me', 'k', 'POST /a', act);
  t.throws(() => answers.answer('me', 'k', 'POST /b', act), { message: /another request/ });
  t.throws(() => answers.answer('me', 'x'.repeat(129), 'POST /b', act));
  nowMs = 600_001;
  t.is((await answers.answer('me', 'k', 'POST /a', act)).body, '2');
  for (let number = 0; number < 1002; number++) await answers.answer('me', `n${number}`, 'POST /a', act);
  t.is((await answers.answer('me', 'k', 'POST /a', act)).body, '1005');
});

test('a request that failed without effect, or threw, runs again on retry', async (t) => {
  const answers = new IdempotentAnswers(() => 0);
  const ask = (act: () => Promise<ReturnType<typeof answer>>) => answers.answer('me', 'k', 'POST /a', act);
  t.is((await ask(async () => ({ ...answer('later'), mayRetry: true }))).body, 'later');
  await t.throwsAsync(ask(() => Promise.reject(new Error('no such node'))));
  t.is((await ask(async () => answer('done'))).body, 'done');
  t.is((await ask(async () => answer('again'))).body, 'done');
});

test('the idempotency cache is bounded in bytes, but never evicts a request in flight', async (t) => {
  const answers = new IdempotentAnswers(() => 0);
  const ask = (key: string, act: () => Promise<ReturnType<typeof answer>>) => answers.answer('me', key, 'POST /a', act);
  const long = 'x'.repeat(IDEMPOTENT_BYTES_MAX / 8);
  let end = (_: ReturnType<typeof answer>): void => {};
  const slow = ask('slow', () => new Promise((resolve) => (end = resolve)));
  // Text counts two bytes per character, so only four of these fit.
  for (const key of ['1', '2', '3', '4', '5']) await ask(key, async () => answer(long));
  const isKept = async (key: string): Promise<boolean> => (await ask(key, async () => answer('new'))).body === long;
  t.deepEqual([await isKept('2'), await isKept('5')], [true, true]);
  t.false(await isKept('1'));
  const repeat = ask('slow', async () => answer('twice'));
  end(answer('once'));
  t.deepEqual([(await slow).body, (await repeat).body], ['once', 'once']);
});

test('a sender that floods the idempotency cache loses only its own responses, also empty ones', async (t) => {
  for (const flood of ['', 'x'.repeat(IDEMPOTENT_BYTES_MAX / 8)]) {
    const answers = new IdempotentAnswers(() => 0, 20);
    const ask = async (who: string, key: string, body: string) =>
      (await answers.answer(who, key, 'POST /a', async () => answer(body))).body;
    await ask('quiet', '0', 'once');
    for (let key = 0; key < 30; key++) await ask('loud', `${key}`, flood);
    t.is(await ask('quiet', '0', 'twice'), 'once');
    t.true((await ask('loud', '29', 'twice')) === flood);
    t.true((await ask('loud', '0', 'twice')) === 'twice');
  }
});

import test from 'ava';
import { S3Retries } from '../../src/platform/network/s3-retries.js';

const REFUSED = Object.assign(new Error('refused'), { code: 'ECONNREFUSED' });
const answer = (httpStatusCode: number) => Object.assign(new Error('answer'), { $metadata: { httpStatusCode } });

/** Returns a function that sends a request into an outage, on virtual time. */
function store(attemptsMax?: number) {
  let [nowMs, warnings] = [0, 0];
  const pause = async (ms: number): Promise<void> => {
    nowMs += ms;
  };
  const retries = new S3Retries({ monotonicMs: () => nowMs, pause, attemptsMax, onOutage: () => warnings++ });
  return async (error: Error, outageSeconds: number) => {
    [nowMs, warnings] = [0, 0];
    const isDone = await retries
      .run(async () => nowMs >= outageSeconds * 1000 || Promise.reject(error))
      .catch(() => false);
    return { isDone, seconds: Math.floor(nowMs / 1000), warnings };
  };
}

test('a request to S3 outlasts two minutes of an outage, with one warning, and the cleanup does not wait again', async (t) => {
  const request = store();
  for (const error of [answer(503), answer(502), answer(429), REFUSED])
    t.like(await request(error, 119), { isDone: true, warnings: 1 });
  t.like(await request(REFUSED, 999), { isDone: false, seconds: 120 });
  t.like(await request(REFUSED, 999), { isDone: false, seconds: 0 });
});

test('a refusal, a wrong address and AWS_MAX_ATTEMPTS end a request to S3 early', async (t) => {
  for (const status of [403, 507]) t.like(await store()(answer(status), 999), { isDone: false, seconds: 0 });
  t.like(await store()(REFUSED, 999), { isDone: false, seconds: 27 });
  t.like(await store(2)(answer(503), 999), { isDone: false, seconds: 0 });
});

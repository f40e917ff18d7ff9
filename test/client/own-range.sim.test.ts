import { TEST_KEYS } from '../harness/support/test-keys.js';
import { staged } from './support/staged.js';

staged('the handles of atomic() follow the access key from the next call on', { nodes: 3 }, async (t, stage) => {
  const db = await stage.restricted({ atomicFrom: 32, atomicCount: 2 });
  await stage.restricted({ atomicFrom: 48, atomicCount: 1 });
  const [first, second] = [db.atomic(), db.atomic(1)];
  await Promise.all([first.set('a', 'old'), second.set('a', 'old')]);
  db.useKey({ id: 'key-1', secret: TEST_KEYS.client.secret });
  await first.set('a', 'new');
  t.deepEqual(await Promise.all([32, 48].map((number) => stage.db.database(number).get('a'))), ['old', 'new']);
  await t.throwsAsync(second.get('a'), { code: 'bad-request', message: /0 to 0, and not 1/ });
  db.useKey({ id: 'unknown', secret: TEST_KEYS.client.secret });
  t.is(await first.get('a'), 'new');
});

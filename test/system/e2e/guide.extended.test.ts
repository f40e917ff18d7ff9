import test from 'ava';
import { firstDay, laterDays } from './guide.js';
import { runOnSite } from './machines/run-on-site.js';

test('the cluster of the guide imports, backs up, grows, renews its certificates and survives a bad day', async (t) => {
  await runOnSite(t, `${firstDay}\n${laterDays}`, ['redis', 'grpc', 'celery'], ['javac', 'redis-check-rdb']);
});

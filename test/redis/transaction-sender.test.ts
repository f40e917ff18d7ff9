import test from 'ava';
import { TransactionStatus } from '../../src/model/transaction-frames.js';
import { errorOfStatus } from '../../src/redis/endpoint/transaction-sender.js';

test('the status of a transaction names its limit, and an unknown one claims neither a limit nor an outcome', (t) => {
  t.regex(errorOfStatus(TransactionStatus['too-many-keys']).message, /max_entries/);
  t.regex(errorOfStatus(TransactionStatus['memory-full']).message, /storage\.max_memory/);
  t.like(errorOfStatus(TransactionStatus['database-full']), { code: 'memory-full', outcome: 'not-applied' });
  t.like(errorOfStatus(99), { code: 'not-supported', outcome: 'unknown' });
});

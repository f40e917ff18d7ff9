import test from 'ava';
import { NotificationAudit } from '../../../src/migrate/follow/notification-audit.js';

test('the statistics of a MemDB node do not vouch for its cluster, as those of a Redis do', (t) => {
  const doubtAbout = (server: Record<string, string>): string | undefined => {
    const audit = new NotificationAudit();
    audit.check(new Map(Object.entries({ ...server, cmdstat_info: 'calls=1' })), true);
    return audit.doubt;
  };
  t.is(doubtAbout({ redis_version: '7.2.0' }), undefined);
  t.regex(doubtAbout({ redis_version: '7.2.0', memdb_version: '0.5.0' }) ?? '', /flushes at its other nodes/);
});

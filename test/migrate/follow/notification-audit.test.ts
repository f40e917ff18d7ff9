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

/** Each step has the events that arrive, and then the calls that the statistics have counted so far. */
function doubtAfter(isConfigured: boolean, ...steps: [events: string[], calls: Record<string, number>][]): string {
  const audit = new NotificationAudit();
  for (const [at, [events, calls]] of [[[], {}] as const, ...steps].entries()) {
    for (const event of events) audit.onEvent(event);
    const counts = Object.entries({ info: 1, ...calls }).map(
      ([name, count]) => [`cmdstat_${name}`, `calls=${count}`] as const,
    );
    audit.check(new Map<string, string>([...counts, ['rdb_changes_since_last_save', `${at}`]]), isConfigured);
  }
  return audit.doubt ?? '';
}

test('a source that hides its setting is doubted for good once a class has had more writes than events', (t) => {
  t.is(doubtAfter(false, [['set', 'set'], { set: 1 }], [['expire'], { set: 2, expire: 1 }]), '');
  t.regex(
    doubtAfter(false, [['set'], { set: 1 }], [['expire'], { set: 2, expire: 1 }], [['set'], { set: 3, expire: 1 }]),
    /SET more often/,
  );
  t.regex(
    doubtAfter(false, [['set', 'set', 'set'], { mset: 1 }], [[], { mset: 1 }], [['del'], { mset: 1, set: 1, del: 1 }]),
    /SET more often/,
  );
});

test('a source whose setting may have been changed and changed back between two looks is doubted', (t) => {
  t.is(doubtAfter(true, [[], { config: 1 }], [[], { config: 2, 'config|get': 9 }]), '');
  for (const name of ['config', 'config|set']) t.regex(doubtAfter(true, [[], { [name]: 3 }]), /has run CONFIG/);
});

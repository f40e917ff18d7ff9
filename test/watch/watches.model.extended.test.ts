import test from 'ava';
import { explore } from '../harness/models/explore.js';
import { WATCH_RULES, type WatchRules, watchModel } from '../harness/models/watch-model.js';

test('a watcher of a key that switches to Paxos receives only decided values, in order, including the last', (t) => {
  const { states, broken, trace } = explore(watchModel(WATCH_RULES));
  t.log(`${states} states`);
  t.is(broken, undefined, trace.join('\n'));
});

const BREAKS: readonly (readonly [string, Partial<WatchRules>])[] = [
  ['two logs of three', { logs: 2 }],
  ['promises that name no key', { isPromiseNamed: false }],
  ['a read that returns the accepted state of one replica', { isReadDecided: false }],
  ['a round that stamps by its ballot alone', { isStampAbove: false }],
  ['a changed key that shares a read already in flight', { isReadAgain: false }],
];
for (const [what, rules] of BREAKS) {
  test(`the model checker finds a missed or wrong watch event, given ${what}`, (t) => {
    const { states, broken, trace } = explore(watchModel({ ...WATCH_RULES, ...rules }));
    t.log(`${states} states, then:`, trace.join('; '), '→', broken);
    t.truthy(broken);
  });
}

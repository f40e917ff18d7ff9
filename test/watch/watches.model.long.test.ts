import test from 'ava';
import { explore } from '../harness/models/explore.js';
import { WATCH_RULES, type WatchRules, watchModel } from '../harness/models/watch-model.js';

test('a watcher of a key that turns serial is told what was decided, never something older, and the last of it', (t) => {
  const { states, broken, trace } = explore(watchModel(WATCH_RULES));
  t.log(`${states} states`);
  t.is(broken, undefined, trace.join('\n'));
});

const BREAKS: readonly (readonly [string, Partial<WatchRules>])[] = [
  ['two logs of three', { logs: 2 }],
  ['promises that name no key', { isPromiseNamed: false }],
  ['a read that tells what one owner has accepted', { isReadDecided: false }],
  ['a round that stamps by its ballot alone', { isStampAbove: false }],
  ['a name that shares the read under way', { isReadAgain: false }],
];
for (const [what, rules] of BREAKS) {
  test(`a watcher misses a change, or is told a wrong one, by ${what}`, (t) => {
    const { states, broken, trace } = explore(watchModel({ ...WATCH_RULES, ...rules }));
    t.log(`${states} states, then:`, trace.join('; '), '→', broken);
    t.truthy(broken);
  });
}

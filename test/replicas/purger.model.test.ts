import test from 'ava';
import { COMPACTION_RULES, type CompactionRules, compactionModel } from '../harness/models/compaction-model.js';
import { explore } from '../harness/models/explore.js';
import { PURGE_RULES, type PurgeRules, purgeModel } from '../harness/models/purge-model.js';

test('the purge model loses no acknowledged write and resurrects no deleted value', (t) => {
  const { states, broken, trace } = explore(purgeModel(PURGE_RULES));
  t.log(`${states} states`);
  t.is(broken, undefined, trace.join('\n'));
});

const BREAKS: readonly (readonly [string, Partial<PurgeRules>])[] = [
  ['a watermark adopted from another replica', { evidence: 'adopted' }],
  ['a digest check against only one other replica', { compared: 1 }],
  ['a digest check from before the deletion', { isAfterHeld: false }],
  ['a digest check of records that are not durable', { isDurable: false }],
  ['a replica that drops its data below the watermark of a peer', { isDataKept: false }],
  ['a stamp below what its coordinator holds', { isStampAboveHeld: false }],
];
for (const [what, rules] of BREAKS) {
  test(`the model checker finds that purging loses a write or resurrects a value, given ${what}`, (t) => {
    const { states, broken, trace } = explore(purgeModel({ ...PURGE_RULES, ...rules }));
    t.log(`${states} states, then:`, trace.join('; '), '→', broken);
    t.truthy(broken);
  });
}

test('a deleted value stays deleted under any compaction after its tombstone was purged', (t) => {
  const { states, broken, trace } = explore(compactionModel(COMPACTION_RULES));
  t.log(`${states} states`);
  t.is(broken, undefined, trace.join('\n'));
});

const COMPACTION_BREAKS: readonly (readonly [string, Partial<CompactionRules>])[] = [
  ['compaction that drops purged tombstones', { carried: 'never' }],
  ['compaction that keeps purged tombstones only while older segments exist', { carried: 'behind-older' }],
  ['a log that accepts versions below the watermark', { isBelowWatermarkKeptOut: false }],
];
for (const [what, rules] of COMPACTION_BREAKS) {
  test(`the model checker finds a deleted value resurrected after a restart, given ${what}`, (t) => {
    const { states, broken, trace } = explore(compactionModel({ ...COMPACTION_RULES, ...rules }));
    t.log(`${states} states, then:`, trace.join('; '));
    t.truthy(broken);
  });
}

import test from 'ava';
import { DEFAULT_LIMITS } from '../../../src/cli/commands/import-dry-run.js';
import { addressIn } from '../../../src/migrate/key-address.js';
import { Survey } from '../../../src/migrate/survey/survey.js';
import { surveyReport } from '../../../src/migrate/survey/survey-report.js';
import { DatabaseRange } from '../../../src/model/database-range.js';

function reportOn(names: string, survey = new Survey(DEFAULT_LIMITS)) {
  const commands = names.split(' ').map((name) => ({ name, calls: 1, isAdmin: false }));
  return surveyReport({
    survey,
    commands,
    range: DatabaseRange.ALL,
    eviction: undefined,
  })[0];
}

test('the dry run advises an atomic database for each command that may fail elsewhere', (t) => {
  for (const name of 'sort sort_ro georadius randomkey blmove msetnx msetex watch fcall_ro bitop zrangestore'.split(
    ' ',
  ))
    t.is(reportOn(name).database, 'atomic', name);
  t.like(reportOn('get mset blpop rename copy sinter xread xinfo|stream scan flushdb client|id'), {
    database: 'ordinary',
    fits: true,
  });
});

test('the dry run names subcommands and keys that fail, and what it cannot see', (t) => {
  t.deepEqual(reportOn('client|pause memory|stats config|set config|get').lackingCommands, {
    'client|pause': 1,
    'memory|stats': 1,
    'config|set': 1,
  });
  t.like(reportOn('eval move'), { fits: false, conflictingCommands: ['move'] });
  t.regex(`${reportOn('client').unseen}`, /options.*subcommands of CLIENT/);
  const survey = new Survey(DEFAULT_LIMITS);
  survey.add({
    place: '',
    entry: { kind: 'key', key: Buffer.alloc(0), value: Buffer.alloc(1), expiresAtMs: undefined },
  });
  t.like(reportOn('get', survey), { fits: false, refused: 1 });
});

test('the dry run counts the index and the journal for a key of an atomic database', (t) => {
  const bytesIn = (database: number) => {
    const survey = new Survey(DEFAULT_LIMITS);
    const address = addressIn(database, Buffer.alloc(16, 'k'));
    survey.add({ place: '', entry: { kind: 'key', ...address, value: Buffer.alloc(100), expiresAtMs: undefined } });
    return survey.memoryBytes;
  };
  t.deepEqual([bytesIn(15), bytesIn(16)], [160, 246]);
});

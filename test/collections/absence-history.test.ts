import test from 'ava';
import {
  ABSENCE_BYTES_MAX,
  type AbsenceHistory,
  absentSince,
  newAbsenceHistory,
  noteDeletion,
  noteWatch,
  trimHistories,
} from '../../src/collections/absence-history.js';
import type { AtomicDatabase } from '../../src/collections/atomic-database.js';
import { REPLAY_FUEL_MAX } from '../../src/collections/open-collections.js';
import { UndoLog } from '../../src/collections/undo-log.js';
import { bytesOfTable, GENERATION_NAMES } from '../../src/collections/version-table.js';
import { SimRandom } from '../harness/simulator/world/sim-random.js';
import { DatabaseProposer, Replica } from './replica.js';

const random = new SimRandom(Number(process.env.TEST_SEED ?? 1));
const below = (bound: number): number => random.below(bound);

function overflow(history: AbsenceHistory, table: 'watched' | 'deleted', version: number): void {
  const undo = new UndoLog();
  for (let name = 0; name <= 2 * GENERATION_NAMES; name++) {
    const digest = (name + 1) * 2 ** 20 + below(2 ** 20);
    if (table === 'watched') noteWatch(history, digest, version);
    else noteDeletion(history, digest, version, undo);
    undo.clear();
  }
}

test('the watch of an absent key outlasts any number of other watches, or of deletions, and never a write', (t) => {
  for (const tables of [['watched'], ['deleted'], ['watched', 'deleted']] as const) {
    const proposer = new DatabaseProposer(new Replica(), REPLAY_FUEL_MAX);
    const names = ['untouched', 'written'];
    const versions: number[] = [];
    proposer.round((keys) => versions.push(...names.map((name) => keys.versionToWatch(name, below))));
    proposer.round((keys) => [keys.setString('written', '', 0), keys.delete('written')]);
    proposer.round((keys) => {
      for (const table of tables) overflow(keys.beginHistory(below), table, keys.version);
      t.deepEqual(
        names.map((name, at) => keys.hasVersion(name, versions[at])),
        [tables.length === 1, false],
      );
    });
  }
});

test('the watch of an absent key ends exactly when that key is written, among flushes and writes that are taken back', (t) => {
  const proposer = new DatabaseProposer(new Replica(), REPLAY_FUEL_MAX);
  const watches: { name: string; version: number; holds: boolean }[] = [];
  const step = (keys: AtomicDatabase): void => {
    const [name, kind, { mark }] = [`k${below(4)}`, below(8), keys];
    if (kind < 2) keys.setString(name, '', 0);
    else if (kind < 5) keys.delete(name);
    else if (kind === 5) keys.clear();
    else if (keys.get(name) === undefined)
      watches.push({ name, version: keys.versionToWatch(name, below), holds: true });
    if (below(4) === 0) keys.undo(mark);
    else if (kind < 2) for (const watch of watches) watch.holds &&= watch.name !== name;
  };
  for (let round = 0; round < 300; round++)
    proposer.round((keys) => {
      keys.hasShownNewVersion = false;
      for (let left = 6; left > 0 && !keys.hasShownNewVersion; left--) step(keys);
      t.deepEqual(
        watches.slice(-20).filter(({ name, version, holds }) => keys.hasVersion(name, version) !== holds),
        [],
      );
    });
});

test('a watch beside a round in flight names the decided version, since a rival may use the next ones', (t) => {
  const proposer = new DatabaseProposer(new Replica(), REPLAY_FUEL_MAX);
  for (const name of ['one', 'other']) proposer.round((keys) => keys.setString(name, '', 0));
  const keys = Object.assign(proposer.database, { version: 90 });
  keys.undecided.beginRead(7);
  t.deepEqual([keys.settledVersion, keys.versionToWatch('k', below), keys.hasVersion('k', -8)], [7, -8, true]);
});

test('the histories of absences share one bound, at which only the largest forget', (t) => {
  const histories = Array.from({ length: 6 }, () => newAbsenceHistory(9, below));
  const [small, ...large] = histories;
  noteWatch(small, 1, 5);
  for (const history of large) for (const table of ['watched', 'deleted'] as const) overflow(history, table, 10);
  trimHistories(histories);
  const bytes = histories.reduce((sum, { watched, deleted }) => sum + bytesOfTable(watched) + bytesOfTable(deleted), 0);
  t.true(bytes <= ABSENCE_BYTES_MAX && bytes > ABSENCE_BYTES_MAX / 2, `${bytes}`);
  t.is(absentSince(small, 1), 5);
});

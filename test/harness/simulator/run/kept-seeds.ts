import test from 'ava';
import { askedBy } from './run-names.js';
import { simulate } from './simulate.js';

/** Regression seeds and near misses, by load. */
const KEPT: Readonly<Record<string, readonly number[]>> = {
  collections: [6],
  // The simulator undid a flipped bit in memory that another segment had taken over.
  groups: [8],
  // In 128 the pages of a database were freed before its slow script began, which ended the node.
  // In 28 a script that was answered with INDOUBT took effect after the next one of its connection.
  atomic: [28, 128],
  // The pull for a RENAME read its root from a buffer that the next operation had overwritten.
  // In 323 the Redis endpoint answered a command that had found damaged memory, and the node went on.
  'redis-collections': [2, 323],
  counters: [1563891590, 1563891305, 1563891331],
  // Records never sent to a new replica; data for a reconfiguration aborted while the next epoch was being synced.
  moves: [822971307, 1500104291],
  'process-moves': [1],
  // A backup that was overtaken after its manifest removed objects that the next restore point shared.
  backup: [44],
  // The check took the stamp of a write from a record with a flipped bit.
  rot: [999300031],
  // In 3 compaction had dropped an acknowledged write from memory, under an opening that was not synced yet.
  serial: [3, 735970727, 1279034154, 1279034161, 1279034164, 445024020, 445024118, 421],
  sentinel: [8],
  'serial-epochs': [1],
  'serial-expiry': [4],
  'serial-forgetting': [1],
  'serial-moves': [253085646],
  // Processes were still leaving when their server was configured with them again.
  servers: [1665973765],
  // A replica refused a plain write for a serial key, and then purged that key.
  'short-lived': [2121],
  // A read that had waited for an epoch overtook the forwarded writes of its connection.
  'short-lived-redis': [1],
  // In 10400031 the check took a move to the first replica, before the database was busy, for one of spreading.
  // In 11000013 a first replica took a busy database back after each of its freezes.
  // In 2 an heir woke from a freeze, and bid for a database that its holder had taken back.
  // In the others a database that was only read fell back to its failed holder.
  spreading: [2, 10400031, 11000013, 10200075, 10200036],
  // The simulator made a pop run for longer than the check waits.
  turns: [10600070],
  'allkeys-lru': [1],
  watch: [1, 15],
  'watch-cuts': [1],
  'watch-moves': [1],
  // A watch position had skipped the newest version of a key for a later record with an older version.
  'watch-purge': [25],
  // A deletion that had removed the entries failed at the register, and was answered as not applied.
  'ending-counters': [5],
  // The limits of the applications were never lifted, since no node ran at the end of the load.
  'large-rounds-inside': [1277118747],
  // A value expired while its read was being relayed, and its application deleted it at once.
  'epochs-processes-zones-format9-inside': [1450120798],
  // A returning node fetched pages beyond its limit between two ticks.
  'full-memory': [1211067053],
  // A node refused the repeat of a serial write, and took the repeat of the next one, which then changed nothing.
  // In 447056893 a cas was lost on its way, the writes behind it were applied, and its repeat was answered by their value.
  order: [792747560, 792747574, 447056893],
};

/** The long tests run the last seed of these loads, and the extended tests all other seeds. */
const LOADS_IN_CI = ['atomic', 'counters', 'serial-moves', 'spreading', 'watch-moves'];

/** Declares a test for each seed of a tier. */
export function testKeptSeeds(tier: 'long' | 'extended'): void {
  for (const [kind, seeds] of Object.entries(KEPT)) {
    const extended = seeds.length - (LOADS_IN_CI.includes(kind) ? 1 : 0);
    for (const seed of tier === 'long' ? seeds.slice(extended) : seeds.slice(0, extended)) {
      // A seed was kept for what it does on the bare cluster, unless its name says otherwise.
      const isLoad = askedBy(kind) !== undefined && !kind.endsWith('-inside');
      const workload = isLoad ? `${kind}-outside` : kind;
      const command = `npm run sim -- --workload ${workload} --seed ${seed} --encryption off`;
      test.serial(`a simulated cluster keeps all its guarantees with a regression seed: ${command}`, async (t) => {
        t.deepEqual((await simulate({ seed, workload, encryption: false })).broken, []);
      });
    }
  }
}

import test from 'ava';
import { askedBy } from './run-names.js';
import { simulate } from './simulate.js';

/** Regression seeds and near misses, by load; `any`: the seed draws the load. */
const KEPT: Readonly<Record<string, readonly number[]>> = {
  // In 46 a node asks to join at the very end; in 4161076 a watermark check finds the damage that lost a key.
  // In 624370 a node that was paused used stale clock readings until its next tick.
  // In 1278819288 the watermark check read a stamp in which a bit had flipped.
  // In 20603 a failed cas hid the plain write under an opening; in 20797 a proposer's own disk was full.
  // In 30371 a node kept filling a partition that it had dropped for the next epoch.
  // 50764: the check of watch tokens took the purge of an expired value for a missed deletion.
  // 1812335048: a script that only reads passed a GET. 1812335052: one replica had yet to purge an expired value.
  // In 1812371306 a write got a stamp above a later, weaker one, after their key was purged.
  // In 956350654 the client abandoned a slow read at each node in turn.
  // In 1404881523 the calm seconds that should have completed the run fell into the load's silences.
  // In 1273123887 and 1273124000 the target of an aborted move repeated a vote while it was erasing the partition.
  // In 1273124399 a purge that waited for a slow disk went on in the next epoch.
  // In 1722621662 the serial clients kept asking a machine that had left the cluster and was switched off.
  // In 9700076 a WATCH and the read behind it overtook a read that waited for the next epoch.
  // In 10600546 a simulated node ran on after its exit, in the middle of an append.
  // In 704085510 a partition was dropped at an LSN that a power cut had freed for reuse.
  // In 704085629 a replica promised on a key that it had purged, before the other replica purged it too.
  // In 2061948638 a pull kept asking a replica that lacked the pages.
  // In 910000302 the check took the wiped disk of a removed node for a partition that it had dropped.
  // In 930000003 a database of format 4 forgot in a long command when its keys were used.
  // In 982000229 SCRIPT KILL stopped the script of another client, which the history took for a result.
  // In 983000402 a round of the conversion wrote more long values than the log had room for, again and again.
  // In 985000706 keys were set while only two clocks were left, one a day ahead, and the check did not wait for them.
  // In 990001256 and 990001443 a database of format 4 forgot the last use of a key when it closed the key.
  // In 992000209 a scan across zones was still at work when the checks began.
  // In 995001490 the mover killed a node that had copied the records of a damaged file, and still listed that file.
  // In 995001552 the check took two replies for a quorum, although the coordinator's epoch still had four replicas.
  // In 999000364 the check took a repaired file for damaged, while it waited to be recycled.
  // In 999000986 a backup lacked a key: compaction had dropped its old version, and the new one was not synced.
  // In 999001360 the scrub found a flipped bit amid the last checks, which ended the node that they asked.
  // In 999110992 operations of format 4 circled between two replicas, and then waited for their own earlier hops.
  // In 999500998 a replica missed a purge, and refused the key's next plain write for ever, which blocked further purges.
  // In 999502271 overdue readings of the peers' clocks held a right clock back, so that values expired late.
  // In 999600348 a cache was handed over amid the check of its hottest key, and the heir knew no times of use.
  // In 9301220 the check took the first stamp of a restamped write from a lagging replica.
  // In 12100195 the promoted side began to admit a node of the lost side, whose request was still queued.
  // In 12101155 each survey of a purge closed the ballot of a large first write before its Accept.
  // In 12101261 a new proposer still pulled from the old one, and so replayed the journal for each command.
  // In 12101376 the calm seconds began while the mover still kept a node dead.
  // In 12300234 the pairing with a smaller server gave two processes twice the partitions of the other two.
  // In 12301123 a slow holder and its successor yielded to each other.
  // In 15100449 the writers of libraries began new changes after the end of the load, until the checks ran.
  any: [
    15100449,
    12301123,
    12300234,
    12101376,
    12101261,
    12101155,
    12100195,
    9301220,
    999600348,
    999502271,
    999500998,
    999110992,
    999001360,
    999000986,
    999000364,
    995001552,
    995001490,
    992000209,
    990001256,
    990001443,
    985000706,
    983000402,
    982000229,
    2061948638,
    930000003,
    910000302,
    ...Array.from({ length: 4 }, (_, index) => index + 1),
    46,
    20603,
    20797,
    30371,
    50764,
    624370,
    4161076,
    1278819288,
    1812335048,
    1812335052,
    1812371306,
    956350654,
    1404881523,
    1273123887,
    1273124000,
    1273124399,
    1722621662,
    9700076,
    10600546,
    704085510,
    704085629,
  ],
  collections: [6],
  // Megabytes could not move in time at the lowest `transfer.rate`.
  'atomic-eviction-format4': [993000009, 993000021],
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
  // A node refused the repeat of a serial write, and took the repeat of the next one, which then changed nothing.
  // In 447056893 a cas was lost on its way, the writes behind it were applied, and its repeat was answered by their value.
  order: [792747560, 792747574, 447056893],
};

/** The kept seeds in which nodes encrypt. */
const ENCRYPTING: readonly number[] = [];

/** The long tests run the last seed of these loads, and the extended tests all other seeds. */
const LOADS_IN_CI = ['any', 'atomic', 'counters', 'serial-moves', 'spreading', 'watch-moves'];

/** Declares a test for each seed of a tier. */
export function testKeptSeeds(tier: 'long' | 'extended'): void {
  for (const [kind, seeds] of Object.entries(KEPT)) {
    const extended = seeds.length - (LOADS_IN_CI.includes(kind) ? 1 : 0);
    for (const seed of tier === 'long' ? seeds.slice(extended) : seeds.slice(0, extended)) {
      // A seed was kept for what it does on the bare cluster, unless its name says otherwise.
      const isLoad = askedBy(kind) !== undefined && !kind.endsWith('-inside');
      const workload = kind === 'any' ? undefined : isLoad ? `${kind}-outside` : kind;
      const encryption = ENCRYPTING.includes(seed);
      const command = `npm run sim --${workload === undefined ? '' : ` --workload ${workload}`} --seed ${seed} --encryption ${encryption ? 'on' : 'off'}`;
      test.serial(`a simulated cluster keeps all its guarantees with a regression seed: ${command}`, async (t) => {
        t.deepEqual((await simulate({ seed, workload, encryption })).broken, []);
      });
    }
  }
}

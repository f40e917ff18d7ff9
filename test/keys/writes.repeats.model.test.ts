import test from 'ava';
import { checkCalls } from '../harness/models/repeats/check-calls.js';
import { type Channel, ModelWorld } from '../harness/models/repeats/model-world.js';
import { runSchedule } from '../harness/models/repeats/run-schedule.js';
import { noCounts, REPEAT_RULES, type RepeatRules } from '../harness/models/repeats/terms.js';
import { SEED } from '../harness/support/seed.js';

const SCHEDULES = Number(process.env.REPEAT_SCHEDULES ?? 1000);
/** A search for a broken promise gives up after so many schedules. */
const SEARCHED_MAX = 30_000;

function traceOf(rules: RepeatRules, seed: number): string {
  const lines = [`schedule ${seed}`];
  runSchedule(rules, seed, noCounts(), (line) => lines.push(line));
  return lines.join('\n');
}

test('repeated writes break no promise in random schedules of the model', (t) => {
  const counts = noCounts();
  for (let seed = SEED * 1_000_000; seed < SEED * 1_000_000 + SCHEDULES; seed++) {
    const broken = runSchedule(REPEAT_RULES, seed, counts);
    if (broken !== undefined) return t.fail(`${broken}\n${traceOf(REPEAT_RULES, seed)}`);
  }
  t.log(JSON.stringify(counts));
  const { unknown, ...others } = counts;
  for (const [name, count] of Object.entries(others)) t.true(count > 0, name);
  // A write stays unknown only if a later one of its client has ended first.
  return t.true(unknown < counts.writes / 100);
});

/** For each rule, a schedule that needs it. After a change of the model, the search goes on from there. */
const FIRST_SEEDS: Partial<Record<keyof RepeatRules, number>> = {
  jumps: 11,
  boundsFirstStamp: 11,
  boundsNextStamp: 58,
  boundsRound: 220,
  forwardsBound: 11,
  keepsBoundInEpoch: 139,
  takesLastAnswerOnly: 51,
  repeatsLastWriteOnly: 1246,
  readsFollow: 93,
  serialWaits: 14,
  onceInRound: 68,
};

for (const [rule, first] of Object.entries(FIRST_SEEDS))
  test(`the model of repeated writes breaks a promise without the rule ${rule}`, (t) => {
    const rules = { ...REPEAT_RULES, [rule]: false };
    let seed = first;
    while (seed < first + SEARCHED_MAX && runSchedule(rules, seed) === undefined) seed++;
    t.log(`schedule ${seed}: ${runSchedule(rules, seed)}`);
    t.true(seed < first + SEARCHED_MAX);
    t.is(runSchedule(REPEAT_RULES, seed), undefined);
  });

const channelOf = (world: ModelWorld, name: string): Channel => world.channels.get(name) as Channel;

/** Schedules that chance hardly ever gives, each with the node of its first client. */
const STAGED: Partial<Record<keyof RepeatRules, readonly [string, (world: ModelWorld) => void]>> = {
  // D gives the first write up, which is on its way to B. C acknowledges the second with a low stamp.
  coversBounds: [
    'D',
    (world) => {
      const [[client], [, slow, , forwarder]] = [world.clients, world.nodes];
      world.call(client, 'set');
      world.call(client, 'delete');
      world.deliver(channelOf(world, 'c1D'));
      forwarder.gateway = 'C';
      forwarder.failForwarded();
      world.settle('B');
      slow.clock = 20;
    },
  ],
  // Only B has the write at `one` that stands for both, when another client reads the others.
  coversConsistency: [
    'A',
    (world) => {
      const [writer, reader] = world.clients;
      world.call(writer, 'set');
      world.call(writer, 'set', true);
      channelOf(world, 'c1A').messages = [];
      writer.giveUp('B');
      world.deliver(channelOf(world, 'c1B'));
      world.nodes[1].sync();
      if (world.channels.has('Bc1')) world.deliver(channelOf(world, 'Bc1'));
      world.call(reader, 'get');
      world.settle('B');
    },
  ],
};

for (const [rule, [node, stage]] of Object.entries(STAGED))
  test(`a staged schedule of repeated writes needs the rule ${rule}`, (t) => {
    const brokenBy = (rules: RepeatRules): string | undefined => {
      const terms = { rules, counts: noCounts(), window: 30, lease: 5, isSerial: false, firstNodes: [node, 'C'] };
      const world = new ModelWorld(terms);
      stage(world);
      t.true(world.end());
      return checkCalls(world.history, 'plain');
    };
    t.is(brokenBy(REPEAT_RULES), undefined);
    t.truthy(brokenBy({ ...REPEAT_RULES, [rule]: false }));
  });

test('each rule of repeated writes has a schedule that needs it', (t) => {
  t.deepEqual(Object.keys({ ...FIRST_SEEDS, ...STAGED }).sort(), Object.keys(REPEAT_RULES).sort());
});

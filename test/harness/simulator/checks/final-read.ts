import type { BareReply } from '../actors/bare-client.js';
import { LEVEL, REPLIES_ALL } from '../actors/bare-client.js';
import type { SimCluster } from '../world/sim-cluster.js';
import { SimSession } from '../world/sim-session.js';
import type { BrokenPromises } from './broken-promise.js';
import type { FinalVersion } from './check-history.js';
import type { SerialHistory } from './serial-history.js';

const DEADLINE_MS = 10_000;

/**
 * Reads every key from all its replicas, which repairs them, and once more from a majority. `alternating`: keys whose
 * values expire while clocks were wrong, so that nodes may disagree on whether they are absent.
 */
export function readAll(
  cluster: SimCluster,
  keys: readonly string[],
  alternating: ReadonlySet<string>,
  broken: BrokenPromises,
): Map<string, FinalVersion> {
  const { world } = cluster;
  const session = new SimSession(cluster, 'judge');
  const ask = (again: boolean): Map<string, BareReply> => {
    const replies = new Map<string, BareReply>();
    for (const key of keys) {
      const client = session.to(world.random.pick(cluster.members));
      const done = (reply: BareReply): void => {
        replies.set(key, reply);
      };
      if (again) client.get(key, LEVEL.quorum, done);
      else client.quorumGet(key, REPLIES_ALL, done);
    }
    world.runUntil(() => replies.size === keys.length, world.nowMs + DEADLINE_MS);
    return replies;
  };
  const all = ask(false);
  const again = ask(true);
  const final = new Map<string, FinalVersion>();
  for (const key of keys) {
    const one = all.get(key);
    const two = again.get(key);
    const error = one?.error ?? two?.error;
    if (one === undefined || two === undefined || error !== undefined) {
      broken.add(`it cannot be read at the end: ${error?.message ?? 'no answer'}`, key);
      continue;
    }
    // An absent key answers with the coordinator's purge watermark, and a value may expire between the reads.
    const restamped = two.value !== undefined && two.counter !== one.counter;
    const differs = restamped || (two.value ?? one.value) !== one.value;
    if (differs && !alternating.has(key)) broken.add('two reads at the end differ', key);
    final.set(key, { stamp: { counter: one.counter, node: one.node }, value: one.value });
  }
  return final;
}

/** Reads every serial key once more, as the last operation of its history. */
export function readSerial(cluster: SimCluster, history: SerialHistory, broken: BrokenPromises): void {
  const { world } = cluster;
  const session = new SimSession(cluster, 'serial-judge');
  let answered = 0;
  const { keys } = history;
  for (const key of keys) {
    const event = history.begin(key, { kind: 'get' });
    session.to(world.random.pick(cluster.members)).get(key, LEVEL.serial, (reply) => {
      answered++;
      if (reply.error === undefined) history.answer(event, { kind: 'value', value: reply.value });
      else broken.add(`it cannot be read at the end: ${reply.error.message}`, key);
    });
  }
  if (!world.runUntil(() => answered === keys.length, world.nowMs + DEADLINE_MS)) {
    broken.add(`${keys.length - answered} serial keys are not answered at the end`);
  }
}

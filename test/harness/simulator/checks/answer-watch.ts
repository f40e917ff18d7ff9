import { Consistency, Flag, isFenced, Opcode, partitionOfHash } from '@memdb/protocol';
import { isQuorum, quorumOf } from '../../../../src/cluster/epochs/quorum.js';
import { Replies, type ReplyTarget } from '../../../../src/requests/replies.js';
import type { Request } from '../../../../src/requests/request.js';
import type { SerialOperation } from '../../../../src/serial/operation.js';
import { Operations } from '../../../../src/server/operations.js';
import { Session } from '../../../../src/server/session.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { RecordedLine } from '../world/sim-telemetry.js';

/** In this time a node finds out that a peer is silent, or gives up a dial and repeats it. */
export const STILL_MS = 5000;
/** A key may have been without its majority until the last epoch. */
const AFTER_EPOCH_MS = 1000;
/** A shorter deadline may pass on a slow machine or a long link. */
const TIMEOUT_MS_MIN = 900;
const FAILURES: ReadonlySet<string> = new Set(['unavailable', 'timeout', 'connection-lost']);

interface Call {
  readonly watch: AnswerWatch;
  readonly name: string;
  readonly opcode: number;
  readonly beganAtMs: number;
  /** Undefined while the node has not returned from it; its request then has the hash. */
  hash: number | undefined;
  readonly request: Request;
}

/** By the replication components of a node. */
const watched: WeakMap<object, { readonly watch: AnswerWatch; readonly name: string }> = new WeakMap();
/** By `outputOf` a target, and by correlation. */
const calls: WeakMap<object, Map<number, Call>> = new WeakMap();

/** What all targets that share their correlations have in common. A connection borrows its buffer from a pool. */
function outputOf({ session, out }: ReplyTarget): object {
  return session instanceof Session && session.out === out ? session : out;
}

/**
 * Checks that sound keys answer. Once faults have stood still for `STILL_MS`, a call below `all` succeeds if its node is connected with a
 * majority of the key's replicas that are admitted, not fenced, and have room. It judges the calls of every door, and makes none itself.
 */
export class AnswerWatch {
  /** How many calls it would have reported if they had failed, were their keys sound. */
  judged = 0;
  readonly #cluster: SimCluster;
  readonly #fail: (text: string) => void;
  #epochAtMs = 0;

  constructor(cluster: SimCluster, fail: (text: string) => void) {
    this.#cluster = cluster;
    this.#fail = fail;
  }

  onLine(name: string, { event }: RecordedLine): void {
    const { world } = this.#cluster;
    if (event === 'epoch') this.#epochAtMs = world.nowMs;
    if (event !== 'cluster-ready') return;
    world.faults.onChange();
    watched.set(this.#cluster.node(name).replication as object, { watch: this, name });
  }

  /** Undefined unless the call is to be judged. */
  begin(name: string, request: Request): Call | undefined {
    const { target, opcode, consistency, deadlineMs } = request;
    const beganAtMs = this.#cluster.world.nowMs;
    const needsMajority = opcode !== Opcode.quorumGet && consistency !== Consistency.all;
    if (target.identity !== undefined || !needsMajority || !this.#wasStillAt(beganAtMs)) return undefined;
    if (deadlineMs - this.#cluster.ports(name).clock.monotonicMs() < TIMEOUT_MS_MIN) return undefined;
    this.judged++;
    return { watch: this, name, opcode, beganAtMs, hash: undefined, request };
  }

  onFailure({ name, opcode, beganAtMs, hash, request }: Call, code: string): void {
    const keyHash = hash ?? request.keyValue.hash;
    if (!this.#wasStillAt(beganAtMs) || !this.#isSound(name, keyHash)) return;
    const { world, topology } = this.#cluster;
    const partition = partitionOfHash(keyHash, topology?.partitions ?? 1);
    const stillMs = Math.round(beganAtMs - world.stillSinceMs);
    this.#fail(
      `${name} has answered opcode ${opcode} with ${code} after ${Math.round(world.nowMs - beganAtMs)} ms, although partition ${partition} has a connected majority, and the faults had stood still for ${stillMs} ms`,
    );
  }

  #wasStillAt(atMs: number): boolean {
    return atMs - this.#cluster.world.stillSinceMs >= STILL_MS && atMs - this.#epochAtMs >= AFTER_EPOCH_MS;
  }

  #isSound(name: string, hash: number): boolean {
    const cluster = this.#cluster;
    const { replication, topology } = cluster.node(name);
    if (replication === undefined || !this.#works(name)) return false;
    const set = replication.sets.ofHash(hash);
    const names = set.members.map((member) => {
      const uuid = topology?.nodes.find(({ number }) => number === member)?.uuid;
      return cluster.members.find((one) => cluster.node(one).uuid === uuid && this.#works(one));
    });
    for (let chosen = 1; chosen < 2 ** names.length; chosen++) {
      const group = [name, ...names.filter((_, at) => (chosen & (1 << at)) !== 0)];
      const isConnected = group.every((one) => group.every((other) => this.#connects(one, other)));
      if (isConnected && isQuorum(set, chosen, quorumOf(set, Consistency.quorum))) return true;
    }
    return false;
  }

  #works(name: string): boolean {
    const { world, topology: newest } = this.#cluster;
    const { phase, membership, topology, uuid, checks } = this.#cluster.node(name);
    const runs =
      world.isRunning(name) && !world.isPaused(name) && phase === 'running' && !world.disk(name).behaviour.isHung;
    const isMember = newest !== undefined && topology?.epoch === newest.epoch && !isFenced(newest, uuid);
    const hasRoom = checks?.limits.report().every(({ state }) => state !== 'reached') === true;
    return runs && isMember && membership?.admitted === true && hasRoom;
  }

  #connects(one: string | undefined, other: string | undefined): boolean {
    const { network } = this.#cluster.world;
    if (one === undefined || other === undefined) return false;
    return one === other || !(network.link(one, other).held || network.dials(one, other).held);
  }
}

for (const method of ['run', 'runSerially', 'runCounter'] as const) {
  const run = Operations.prototype[method] as (this: Operations, request: Request, further: never) => void;
  Operations.prototype[method] = function (this: Operations, request: Request, further?: unknown): void {
    const { watch, name = '' } = watched.get(this.prefetchTarget ?? this) ?? {};
    const { target, correlation } = request;
    const awaitsAll = method === 'runSerially' && (further as SerialOperation).awaitsAll;
    const call = awaitsAll ? undefined : watch?.begin(name, request);
    const output = outputOf(target);
    if (call === undefined) calls.get(output)?.delete(correlation);
    else calls.set(output, (calls.get(output) ?? new Map<number, Call>()).set(correlation, call));
    run.call(this, request, further as never);
    if (call !== undefined) call.hash = request.keyValue.hash;
  };
}

const { noteError, begin } = Replies.prototype;
let lastCode = '';
Replies.prototype.noteError = function (target, code) {
  lastCode = code ?? '';
  noteError.call(this, target, code);
};
Replies.prototype.begin = function (target, opcode, flags, correlation, bodyBytes) {
  const open = calls.get(outputOf(target));
  const call = open?.get(correlation);
  open?.delete(correlation);
  if (call !== undefined && (flags & Flag.error) !== 0 && FAILURES.has(lastCode)) call.watch.onFailure(call, lastCode);
  return begin.call(this, target, opcode, flags, correlation, bodyBytes);
};

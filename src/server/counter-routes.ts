import {
  Consistency,
  type CounterAdd,
  encodeCounterAdd,
  encodeCounterGet,
  Opcode,
  OutgoingBuffer,
  withLifetime,
} from '@memdb/protocol';
import type { ReplicaSet, ReplicaSets } from '../cluster/epochs/replica-sets.js';
import type { Health } from '../cluster/health/health.js';
import type { CounterAdds } from '../counters/adds.js';
import type { CounterReads } from '../counters/reads.js';
import type { Reach } from '../replicas/reach.js';
import type { Forwarder } from '../requests/forwarder.js';
import { saltedHash } from '../requests/replies.js';
import type { Request } from '../requests/request.js';
import type { Traces } from '../requests/traces.js';
import type { SerialCoordinator } from '../serial/coordinator.js';
import type { SerialOperation } from '../serial/operation.js';
import type { Store } from '../storage/store.js';

export interface CounterRoutesOptions {
  readonly self: number;
  readonly sets: ReplicaSets;
  readonly counters: { readonly adds: CounterAdds; readonly reads: CounterReads };
  readonly coordinator: SerialCoordinator;
  readonly forwarder: Forwarder<SerialOperation>;
  readonly traces: Traces;
  readonly reach: Reach;
  readonly health: Health;
  readonly store: Store;
}

/** Begins the plain adds, reads and deletions of counters for `KeyRouter`, here or at a replica (docs/design/counters.md#order). */
export class CounterRoutes {
  readonly #options: CounterRoutesOptions;
  readonly #coordinatorsOf: (hash: number) => Uint16Array;

  constructor(options: CounterRoutesOptions, coordinatorsOf: (hash: number) => Uint16Array) {
    this.#options = options;
    this.#coordinatorsOf = coordinatorsOf;
  }

  /**
   * Returns false if the request must wait for an earlier one of its connection, or for memory. A read has no `amount`. With
   * `awaitsSerialAdds` a plain add waits for those too, since their results would count it. Hot path.
   */
  tryBegin(request: Request, amount: CounterAdd | undefined, awaitsSerialAdds: boolean): boolean {
    const { self, sets, reach, health, forwarder } = this.#options;
    const { isForwarded, consistency } = request;
    const { hash } = request.keyValue;
    if (
      awaitsSerialAdds &&
      !isForwarded &&
      isPlainAdd(request.opcode) &&
      this.#hasSerialWrite(request.target.session, hash)
    )
      return false;
    const set = sets.ofHash(hash);
    if (set.coordinates && (isForwarded || !reach.needsRelayAt(consistency, set))) {
      if (!isForwarded && this.#mustWait(request, self)) return false;
      if (isPlainAdd(request.opcode) && this.#options.store.awaitsCompaction) return false;
      this.#beginHere(request, set, amount);
      return true;
    }
    const replicas = this.#coordinatorsOf(hash);
    if (!isForwarded && this.#mustWait(request, health.bestOf(replicas))) return false;
    forwarder.forward(request, replicas, hash, bodyOf(request, amount));
    return true;
  }

  /**
   * Adds commute, and a read or deletion finds just those plain adds of its own node that began before it. So on one route a plain add
   * waits for none of these, and they do not wait for it. Hot path.
   */
  #mustWait({ opcode, target: { session }, keyValue: { hash } }: Request, member: number): boolean {
    const { self, counters, coordinator, forwarder } = this.#options;
    const isHere = member === self;
    if (isPlainAdd(opcode))
      return (
        this.#hasReadOrDeletionElsewhere(session, hash, member) ||
        (!isHere && counters.reads.isInFlight(session, hash, true))
      );
    const isDeletion = opcode === Opcode.counterDelete;
    return (
      forwarder.requests.hasConflictingRequest(session, hash, false, false, member, isDeletion) ||
      coordinator.isInFlight(session, hash, isDeletion, true) ||
      counters.reads.isInFlight(session, hash, isDeletion) ||
      (!isHere && counters.adds.isInFlight(session, hash))
    );
  }

  /** Hot path. */
  #hasSerialWrite(session: object, hash: number): boolean {
    const { coordinator, forwarder } = this.#options;
    if (coordinator.isInFlight(session, hash, false, true)) return true;
    const { inFlight } = forwarder.requests;
    if (inFlight.size === 0) return false;
    for (let sent = inFlight.first(saltedHash(session, hash)); sent !== undefined; sent = sent.following)
      if (sent.operation !== undefined && sent.hash === hash && sent.target?.session === session) return true;
    return false;
  }

  /** The deletion of a register does not count, since the entries are removed by then. Hot path. */
  #hasReadOrDeletionElsewhere(session: object, hash: number, member: number): boolean {
    const { inFlight } = this.#options.forwarder.requests;
    if (inFlight.size === 0) return false;
    for (let sent = inFlight.first(saltedHash(session, hash)); sent !== undefined; sent = sent.following) {
      const isOfEntries = sent.operation === undefined && !isPlainAdd(sent.opcode);
      if (isOfEntries && sent.member !== member && sent.hash === hash && sent.target?.session === session) return true;
    }
    return false;
  }

  #beginHere(request: Request, set: ReplicaSet, amount: CounterAdd | undefined): void {
    const { counters, traces } = this.#options;
    const { opcode, consistency, target } = request;
    if (amount !== undefined && isPlainAdd(opcode)) {
      counters.adds.add(request, set, amount);
      if (target.trace !== undefined) traces.traceWrite(target.trace, set);
      return;
    }
    // With a single replica and no pending reconfiguration, a local read is a quorum read.
    const isAlone = set.majority === 1 && set.nextMajority === 0 && set.members.length === 1;
    if ((isAlone && !isStepOfDeletion(opcode)) || consistency === Consistency.one) counters.reads.readLocal(request);
    else counters.reads.read(request);
  }
}

/** For a request that is not serial. */
export function isPlainAdd(opcode: number): boolean {
  return opcode === Opcode.counterAdd || opcode === Opcode.counterAddExpiring;
}

/** These need a majority. */
export function isStepOfDeletion(opcode: number): boolean {
  return opcode === Opcode.counterSurvey || opcode === Opcode.counterDelete;
}

function bodyOf(
  { consistency, keyValue, ttlMs, expiresAtMs }: Request,
  amount: CounterAdd | undefined,
): OutgoingBuffer {
  const name = keyValue.copyKey();
  const body = new OutgoingBuffer();
  body.append(
    amount === undefined
      ? encodeCounterGet(consistency, name)
      : withLifetime(encodeCounterAdd(consistency, name, signedAmountOf(amount)), ttlMs, expiresAtMs),
  );
  return body;
}

function signedAmountOf({ amountHigh, amountLow, subtracts }: CounterAdd): bigint {
  const amount = (BigInt(amountHigh) << 32n) | BigInt(amountLow);
  return subtracts ? -amount : amount;
}

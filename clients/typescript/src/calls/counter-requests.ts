import {
  appendBoundedAdd,
  appendLifetime,
  appendSerialAdd,
  Consistency,
  encodeCounterAdd,
  Opcode,
  type OutgoingBuffer,
  withLifetime,
} from '@memdb/protocol';
import { Kind } from '../order/place.js';
import type { Lifetime } from '../request/key-requests.js';
import type { AttemptId, Owners, ReadBody, Request } from '../request/request.js';

function opcodeOf({ ttlMs, expiresAtMs }: Lifetime): Opcode {
  return ttlMs + expiresAtMs === 0 ? Opcode.counterAdd : Opcode.counterAddExpiring;
}

/** An add at the consistency `one`, which has no id. Throws MemDbError for an amount that is too large. */
export function plainAddRequest(target: Owners, amount: bigint, lifetime: Lifetime): Request<undefined> {
  const body = withLifetime(
    encodeCounterAdd(Consistency.one, target.key, amount),
    lifetime.ttlMs,
    lifetime.expiresAtMs,
  );
  return { opcode: opcodeOf(lifetime), body, target, read: ignore, hasEffect: true, kind: Kind.add };
}

function ignore(): undefined {}

/** An add with an id, and with a `max` that of `tryAdd`. Its amount has been checked. Hot path. */
export class AddRequest<Result> implements Request<Result> {
  readonly opcode: Opcode;
  readonly target: Owners;
  readonly read: ReadBody<Result>;
  readonly hasEffect = true;
  readonly hasId = true;
  kind: Kind = Kind.serial;
  readonly #amount: bigint;
  readonly #lifetime: Lifetime;
  readonly #awaitsAll: boolean;
  readonly #max: bigint | undefined;

  constructor(target: Owners, amount: bigint, lifetime: Lifetime, level: number, read: ReadBody<Result>, max?: bigint) {
    this.opcode = max === undefined ? opcodeOf(lifetime) : Opcode.counterTryAdd;
    this.target = target;
    this.read = read;
    this.#amount = amount;
    this.#lifetime = lifetime;
    this.#awaitsAll = level === Consistency.all;
    this.#max = max;
  }

  body(out: OutgoingBuffer, attempt: AttemptId | undefined): void {
    const { id, isRepeated, answered } = attempt as AttemptId;
    const { ttlMs, expiresAtMs } = this.#lifetime;
    const name = this.target.key;
    const amount = this.#amount;
    if (this.#max !== undefined) {
      appendBoundedAdd(out, { name, amount, id, answered, isRepeated, max: this.#max, ttlMs, expiresAtMs });
      return;
    }
    appendSerialAdd(out, { name, amount, id, answered, isRepeated, awaitsAll: this.#awaitsAll });
    appendLifetime(out, ttlMs, expiresAtMs);
  }
}

import { createHash } from 'node:crypto';
import { type Client, MemDbError, type OperationOptions } from '@memdb/client';
import type { RelayedAttempt } from '@memdb/client/tools';
import { clientOperationId, IDEMPOTENCY_RECORD_PREFIX, textBytes } from '@memdb/protocol';
import { ADD_TIMEOUT_MS, IDEMPOTENCY_CACHE_TTL_MS, KEYED_ADDS_PER_MINUTE_MAX } from '../limits.js';
import type { World } from '../platform/world.js';
import { type Answer, checkIdempotencyKey, failureAnswer, keyReusedError } from '../requests/idempotency.js';
import { ApiError, dataProblemOf } from '../requests/problem.js';

const PAUSE_MS = 50;
/** When a counter has forgotten an id, the manager that sent it may be about to store the answer. */
const LAST_WAIT_MS = 1000;
const MINUTE_MS = 60_000;
const STORED = { ttlMs: IDEMPOTENCY_CACHE_TTL_MS, consistency: 'serial' } as const;

/** An add with an idempotency key. `request` is a hash of all that it asks for. */
export interface KeyedAdd {
  readonly sender: string;
  readonly key: string;
  readonly request: string;
}

/** With `attempt`, an add is only that one. */
interface AddLimits extends OperationOptions {
  readonly attempt?: RelayedAttempt;
}

/** Makes one attempt of an add. It never rejects. */
export type SendAdd = (options: AddLimits) => Promise<Answer>;

/** What the cluster keeps under an idempotency key: first a claim, and then the answer. */
interface Claim {
  readonly request: string;
  /** The session of the add's operation id, in 16 hexadecimal digits. */
  readonly session?: string;
  /** Its sequence, which is the stamp of the first claim. It is stored before anybody repeats the add. */
  readonly sequence?: number;
  readonly answer?: Answer;
}

/** A claim as it was last seen. */
interface Seen {
  readonly text: string | undefined;
  readonly stamp: number;
  readonly isOwn: boolean;
}

/**
 * Counts an add once for each idempotency key, at whichever managers its requests arrive (docs/design/counters.md#idempotency-keys).
 *
 * Invariant: a counter remembers no refusal of a first attempt. So that refusal stands only if it replaces a claim that nobody has repeated.
 */
export class KeyedAdds {
  readonly #db: () => Client;
  readonly #world: World;
  readonly #addsBySender: Map<string, number> = new Map();
  #minute = 0;

  /** `db` may do everything, and throws while it is not connected. */
  constructor(db: () => Client, world: World) {
    this.#db = db;
    this.#world = world;
  }

  /** Returns the answer of the key's add, for which it calls `send` unless that is known. Throws ApiError for a key that cannot be used. */
  async answer({ sender, key, request }: KeyedAdd, send: SendAdd): Promise<Answer> {
    checkIdempotencyKey(key);
    this.#count(sender);
    const hash = createHash('sha256').update(`${sender}\n${key}`).digest('base64url');
    const name = textBytes(IDEMPOTENCY_RECORD_PREFIX + hash);
    let endMs = this.#world.monotonicMs() + ADD_TIMEOUT_MS;
    let seen: Seen | undefined;
    /** The last answer, while the add may have counted. */
    let doubt: Answer | undefined;
    let attempts = 0;
    try {
      do {
        if (seen?.text === undefined) {
          // A claim that has gone was released, so its add has not counted.
          doubt = undefined;
          seen = await this.#replace(name, undefined, { request, session: this.#world.nonce() });
        }
        const claim: Claim = JSON.parse(seen.text as string);
        if (claim.request !== request) throw keyReusedError();
        if (claim.answer !== undefined) return claim.answer;
        const isRepeated = claim.sequence !== undefined || !seen.isOwn;
        if (isRepeated) doubt ??= UNDER_WAY;
        if (isRepeated && claim.sequence === undefined) {
          seen = await this.#replace(name, seen.text, { ...claim, sequence: seen.stamp });
          continue;
        }
        const id = idOf(claim.sequence ?? seen.stamp, claim.session as string);
        const answer = await send({ attempt: { id, isRepeated, skip: attempts++ } });
        if (answer.problem === undefined && answer.isRefusal !== true) return await this.#keep(name, request, answer);
        if (isSettled(answer, isRepeated)) {
          const isSpent = ['operation-forgotten', 'aborted'].includes(answer.problem?.code ?? '');
          if (!answer.mayRetry) doubt = UNDER_WAY;
          seen = await this.#replace(name, seen.text, isSpent || answer.mayRetry ? undefined : { request, answer });
          if (seen.isOwn && !isSpent) return answer;
          continue;
        }
        doubt = answer.problem?.outcome === 'unknown' ? answer : UNDER_WAY;
        if (answer.problem?.code === 'operation-forgotten' || answer.problem?.retryable !== true)
          endMs = Math.min(endMs, this.#world.monotonicMs() + LAST_WAIT_MS);
        await new Promise<void>((resolve) => this.#world.after(PAUSE_MS, resolve));
        const { bytes, stamp } = await this.#db().getVersion(name, { consistency: 'serial' });
        seen = { text: bytes && Buffer.from(bytes).toString(), stamp: stamp.counter, isOwn: false };
      } while (this.#world.monotonicMs() < endMs);
    } catch (error) {
      if (!(error instanceof MemDbError)) throw error;
      // Whatever has become of the claim, that is not the add.
      const { code, message, retryable } = error;
      return (
        doubt ?? failureAnswer(dataProblemOf(new MemDbError(code, message, { outcome: 'not-applied', retryable })))
      );
    }
    return doubt ?? UNDER_WAY;
  }

  async #replace(name: Uint8Array, expected: string | undefined, claim: Claim | undefined): Promise<Seen> {
    const next = claim && JSON.stringify(claim);
    const { applied, actual, stamp } = await this.#db().compareAndSet(
      name,
      { expected, next },
      next === undefined ? {} : STORED,
    );
    return { text: applied ? next : actual, stamp: stamp.counter, isOwn: applied };
  }

  /** The add has counted even if its answer cannot be stored. A repeat then asks the counter. */
  async #keep(name: Uint8Array, request: string, answer: Answer): Promise<Answer> {
    try {
      await this.#db().set(name, JSON.stringify({ request, answer } satisfies Claim), STORED);
    } catch (error) {
      if (!(error instanceof MemDbError || error instanceof ApiError)) throw error;
    }
    return answer;
  }

  /** The records belong to no application, so this bounds the memory that a sender takes from the others. */
  #count(sender: string): void {
    const minute = Math.floor(this.#world.monotonicMs() / MINUTE_MS);
    if (minute !== this.#minute) this.#addsBySender.clear();
    this.#minute = minute;
    const adds = (this.#addsBySender.get(sender) ?? 0) + 1;
    this.#addsBySender.set(sender, adds);
    if (adds <= KEYED_ADDS_PER_MINUTE_MAX) return;
    throw new ApiError(
      503,
      'overloaded',
      `A manager takes ${KEYED_ADDS_PER_MINUTE_MAX} adds with an idempotency key a minute from one access key.`,
    );
  }
}

const UNDER_WAY: Answer = failureAnswer(
  dataProblemOf(
    new MemDbError('timeout', 'The add with this idempotency key may have counted, or may yet: repeat the request.', {
      outcome: 'unknown',
    }),
  ),
);

/** Whether this attempt has not counted and, if it is a repeat, no other will. */
function isSettled({ problem }: Answer, isRepeated: boolean): boolean {
  if (problem === undefined) return true;
  return problem.outcome === 'not-applied' && (!isRepeated || !problem.retryable || problem.code === 'aborted');
}

function idOf(sequence: number, session: string) {
  return clientOperationId(sequence, Number.parseInt(session.slice(0, 8), 16), Number.parseInt(session.slice(8), 16));
}

import type { SerialState } from '@memdb/protocol';
import { capabilitiesOf } from '@memdb/protocol';
import { restartSumOf } from '../cluster/links/restart-sum.js';
import {
  EXPIRY_CONFIRMATIONS,
  type ExpiryQuestion,
  lastExpiryMsOf,
  provenStateOf,
  type ReplicaStates,
  withoutValue,
} from './full-disk-read.js';
import type { Round } from './round.js';
import type { RoundOptions } from './round-context.js';

/** The proven state, the next question to all replicas, or what to do without either. */
type Verdict = SerialState | ExpiryQuestion | 'wait' | 'retry';

/** The reads of all replicas of one key, whose disks are too full for a round (docs/design/serial-keys.md#reads-on-full-disks). */
export class Polls {
  readonly #round: Round;
  readonly #options: RoundOptions;
  /** The expiry time that the replicas are asked to confirm, and how often they were asked. */
  #expiry: { readonly expiresAtMs: number; readonly confirmations: number } | undefined;
  /** The answers to the last poll that proved nothing. */
  #last: ReplicaStates = [];

  constructor(round: Round, options: RoundOptions) {
    this.#round = round;
    this.#options = options;
  }

  beginAnew(): void {
    this.#expiry = undefined;
  }

  judge(states: ReplicaStates): Verdict {
    const round = this.#round;
    const { wallMs } = this.#options.turn;
    const state = provenStateOf(states, this.#last, round);
    if (state !== undefined && (state.expiresAtMs === 0 || state.expiresAtMs > wallMs)) return state;
    if ((round.queried & ~round.answered & ~round.failed) !== 0) return 'wait';
    // The acceptors themselves report a plain value as expired, once their clocks have come so far.
    const isSerial = state !== undefined && state.accepted.counter !== 0;
    const expiresAtMs = isSerial ? lastExpiryMsOf(state, states, round) : Number.POSITIVE_INFINITY;
    if (isSerial && expiresAtMs <= wallMs) return this.#confirmExpiry(state, expiresAtMs);
    this.#last = states;
    return 'retry';
  }

  #confirmExpiry(state: SerialState, expiresAtMs: number): Verdict {
    const { namespace, key, set } = this.#round;
    const confirmations = this.#expiry?.expiresAtMs === expiresAtMs ? this.#expiry.confirmations : 0;
    if (confirmations === EXPIRY_CONFIRMATIONS) return withoutValue(state);
    const restartSum = restartSumOf(set.members, this.#options);
    const isUnderstood = set.members.length === 1 || capabilitiesOf(this.#options.sets.format).fullDiskPolls;
    if (restartSum === undefined || !isUnderstood) return 'retry';
    this.#expiry = { expiresAtMs, confirmations: confirmations + 1 };
    return { namespace, key: key.copy(), expiresAtMs, restartSum };
  }
}

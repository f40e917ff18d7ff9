import type { Mutant } from './mutants.js';

const CLIENT = 'clients/typescript/dist';

/** Planted in the client library. */
export const CLIENT_MUTANTS: readonly Mutant[] = [
  {
    name: 'client-resends-write',
    why: 'A plain write whose connection was lost is sent again.',
    workload: 'client',
    file: `${CLIENT}/dispatch/dispatcher.js`,
    find: 'if (operation.acts || operation.form === Form.own) this.operations.fail(operation, lost);',
    replace: 'if (operation.form === Form.own) this.operations.fail(operation, lost);',
  },
  {
    name: 'client-lost-as-not-applied',
    why: 'A write whose connection was lost, or whose time is over, is reported as not applied.',
    workload: 'client',
    file: `${CLIENT}/request/failures.js`,
    find: "return operation.acts ? 'unknown' : 'not-applied';",
    replace: "return 'not-applied';",
  },
  {
    name: 'client-repeats-unknown',
    why: 'A write that was answered with an unknown outcome is tried again.',
    workload: 'client',
    file: `${CLIENT}/request/retry.js`,
    find: "(error.outcome === 'not-applied' || !operation.acts)",
    replace: 'true',
  },
  {
    name: 'client-order-forgotten',
    why: 'A refused write is sent again after a later one to its key was sent.',
    workload: 'client',
    file: `${CLIENT}/dispatch/write-order.js`,
    find: 'if (this.#log[(this.#next - back) & (LOG_LENGTH - 1)] === hash >>> 0)',
    replace: 'if (false)',
  },
  {
    name: 'client-token-stands-still',
    why: 'The session token does not follow what the client sees.',
    workload: 'client',
    file: `${CLIENT}/connection/session.js`,
    find: 'if (counter > this.counter) this.counter = counter;',
    replace: '',
  },
  {
    name: 'client-deadline-ignored',
    why: 'An operation that is sent waits for its answer for ever.',
    workload: 'client',
    file: `${CLIENT}/dispatch/dispatcher.js`,
    find: 'if (nowMs >= operation.deadlineAt) {',
    replace: 'if (operation.state !== State.sent && nowMs >= operation.deadlineAt) {',
  },
  {
    name: 'client-trusts-overtaken-refusal',
    why: 'A serial call reports that its first attempt failed the comparison, while a hedge may still be applied.',
    workload: 'hedges',
    file: `${CLIENT}/calls/serial-call.js`,
    find: 'if (isOvertaken && isRefusal(result)) {',
    replace: 'if (false) {',
  },
  {
    name: 'client-ignores-slow-answer',
    why: 'The answer to a serial attempt is ignored once it was hedged.',
    workload: 'hedges',
    file: `${CLIENT}/calls/serial-call.js`,
    find: 'if (isOvertaken && isRefusal(result)) {',
    replace: 'if (isOvertaken) {',
  },
  {
    name: 'client-dial-time-stands-still',
    why: 'A client gives each handshake the same time, and begins anew behind all others when that is over.',
    workload: 'reconnects',
    file: `${CLIENT}/connection/patience.js`,
    find: 'Math.min(MOST_MS, 2 * this.with(address))',
    replace: 'FIRST_MS',
  },
  {
    name: 'hellos-answered-on-arrival',
    why: 'A node works on handshakes as they are read: whose client has given up, too, and before those that are half done.',
    workload: 'reconnects',
    file: 'dist/src/server/handshake-queue.js',
    find: '(isUrgent ? this.#urgent : this.#others).add(greeter);',
    replace: 'greeter.answerHello();',
  },
];

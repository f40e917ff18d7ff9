import type { Mutant } from './mutants.js';

const LOCKS = 'clients/typescript/dist/locks';
const GUARD = 'dist/src/serial/lock-guard.js';

/** Planted in what keeps a lock with its holder, and in writes that change nothing. */
export const LOCK_MUTANTS: readonly Mutant[] = [
  {
    name: 'lock-deleted-by-change',
    why: 'A deletion or a new expiry ends a held lock.',
    workload: 'locks',
    file: GUARD,
    find: "task === 'change' && !isConditionMet(change, head, true, value)",
    replace: "task === 'change'",
  },
  {
    name: 'lock-deleted-by-command',
    why: 'Every Redis command passes for an edit of the line.',
    workload: 'locks',
    file: GUARD,
    find: '|| changesLine(operation))',
    replace: "|| task === 'execute')",
  },
  {
    name: 'inserted-ticket-passes-holder',
    why: 'A waiter that was held back is put first in the line.',
    workload: 'locks',
    file: 'dist/src/model/edit-line.js',
    find: 'line.toSpliced(last + 1, 0,',
    replace: 'line.toSpliced(0, 0,',
  },
  {
    name: 'lone-ticket-replaces-line',
    why: 'A ticket that leaves takes the whole line with it.',
    workload: 'locks',
    file: 'dist/src/model/edit-line.js',
    find: "verb === 'leave' && value.equals(ticket)",
    replace: "verb === 'leave'",
  },
  {
    name: 'lone-call-skips-line',
    why: 'A call that has no line takes the reply to its first edit for a grant.',
    workload: 'locks',
    file: `${LOCKS}/lock-host.js`,
    find: 'version.tickets.length === 1 && first?.holder === edit.ticket.holder',
    replace: 'true',
  },
  {
    name: 'lock-outlasts-suspension',
    why: 'A lease counts only on the monotonic clock.',
    workload: 'locks',
    file: `${LOCKS}/lease.js`,
    find: 'Math.min(this.#fromMs, clock.monotonicMs() - wallPassedMs)',
    replace: 'this.#fromMs',
  },
  {
    name: 'period-claimed-by-last-clock',
    why: 'A period ends for every program whose clock is ahead of the one that has claimed it.',
    workload: 'locks',
    file: `${LOCKS}/period.js`,
    find: 'periods < 1 || nowMs < lastAtMs + earlyMs',
    replace: 'nowMs < lastBeginMs',
  },
  {
    name: 'absence-not-confirmed',
    why: 'A proposer that lacks a key fails a condition on it, whatever the other replicas hold.',
    test: 'test/serial/serial-reads.sim.test.ts',
    file: 'dist/src/serial/serial-reads.js',
    find: 'if (content === SerialContent.value || accepted.counter !== 0 || !isSame)',
    replace: 'if (false)',
  },
];

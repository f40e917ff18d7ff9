import { Consistency, FRESH_SERIAL_STATE, Opcode, type SerialAnswer } from '@memdb/protocol';
import test from 'ava';
import { quorumOf } from '../../src/cluster/epochs/quorum.js';
import type { QuorumRequest } from '../../src/replicas/quorum-requests.js';
import type { ReplyError } from '../../src/requests/replies.js';
import { Ballots } from '../../src/serial/ballots.js';
import type { SerialContext } from '../../src/serial/round-context.js';
import { RoundDriver } from '../../src/serial/round-driver.js';
import { writeOf } from '../harness/support/serial-rounds.js';

const LAST_LSN = 5;
const SET = {
  index: 0,
  members: [1, 2, 3],
  selfIndex: 0,
  coordinates: true,
  currentMask: 0b111,
  nextMask: 0,
  majority: 2,
  nextMajority: 0,
};

/** A key with three replicas, of which the first is the proposer. Its local acceptor promises at once, and it cannot log a proposal. */
class DriverFixture {
  readonly asked: string[] = [];
  readonly failed: ReplyError[] = [];
  alive = 0b111;
  roundTripMs = 0;
  readonly #timers: (() => void)[] = [];
  readonly #ballots = new Ballots(1, 0);
  readonly #driver: RoundDriver;

  constructor() {
    const promised: SerialAnswer = { kind: 'state', state: FRESH_SERIAL_STATE };
    const context = {
      options: {
        self: 1,
        generation: 1,
        sets: { ofHash: () => SET, preferenceListOfHash: () => Uint16Array.from(SET.members) },
        lamport: { next: () => 10 },
        store: { lastLsn: LAST_LSN },
        ballots: this.#ballots,
        pulls: { ensurePagesOfState: () => true, endSupersededPull: () => {}, push: () => {} },
        machine: { pauses: () => false },
        health: { isDiskStalled: () => false, fullDisksAmong: () => 0, stalledAmong: () => 0 },
        zones: { longLinkMs: 0 },
        deadlines: { hasPassed: () => false, isHung: () => false, presentIn: () => this.alive },
        reach: { pathsTo: () => ({ firstHops: [] }) },
        turn: { nowMs: 0, wallMs: 0, wake: () => {} },
        random: { uint32: () => 0 },
        timers: { start: (_: number, then: () => void) => this.#timers.push(then), stop: () => {} },
        acceptor: {
          prepare: (...args: unknown[]) => (args[4] as (answer: SerialAnswer) => void)(promised),
          accept: () => this.asked.push('accept 1'),
        },
      },
      router: { directory: { rivalOf: () => 0, mayBid: () => true } },
      reachable: () => this.alive,
      roundTripMsOf: () => this.roundTripMs,
      begin: (quorumRequest: QuorumRequest) => {
        quorumRequest.clear();
        quorumRequest.id++;
      },
      forget: () => {},
      proposer: {
        buildProposalWithoutPrepare: () => false,
        hasStamps: () => true,
        buildProposalAfterPrepare: () => this.asked.push('proposal'),
        logAndReplicateProposal: () => 0,
        draft: { head: {}, pages: [], toState: () => FRESH_SERIAL_STATE },
      },
      majorityOf: () => quorumOf(SET, Consistency.quorum),
      schedule: (driver: RoundDriver) => driver.startScheduledAttempt(),
      answer: () => {},
      release: () => {},
      done: () => {},
      fail: (_: unknown, error: ReplyError) => this.failed.push(error),
      send: (_: unknown, member: number, opcode: number) => {
        this.asked.push(`${opcode === Opcode.serialPrepare ? 'prepare' : 'accept'} ${member}`);
        return true;
      },
    };
    this.#driver = new RoundDriver(context as unknown as SerialContext<RoundDriver>);
  }

  get maySkipPrepare(): boolean {
    return this.#ballots.isNextBallotPromised(this.#driver.hash, LAST_LSN);
  }

  write(): void {
    const operation = writeOf(Uint8Array.of(7));
    operation.deadlineMs = 5000;
    this.#driver.start(operation);
    this.#driver.add(operation);
  }

  answer(member: number, answer: SerialAnswer): void {
    this.#driver.onAnswer(SET.members.indexOf(member), answer);
  }

  sweep(nowMs: number): void {
    this.#driver.sweep(nowMs);
    this.fireTimers();
  }

  /** Fires the backoff timers. */
  fireTimers(): void {
    for (const then of this.#timers.splice(0)) then();
  }
}

test('a proposer sends no Accept when less than a quorum is reachable', (t) => {
  const driven = new DriverFixture();
  driven.write();
  t.deepEqual(driven.asked.splice(0), ['prepare 2', 'prepare 3']);
  driven.alive = 0b001;
  driven.answer(2, { kind: 'state', state: FRESH_SERIAL_STATE });
  driven.fireTimers();
  t.deepEqual(driven.asked, []);
  t.like(driven.failed, [{ code: 'unavailable', outcome: 'not-applied' }]);
});

test('a proposer that cannot log its proposal does not use the ballot that its record still promises', (t) => {
  const driven = new DriverFixture();
  driven.write();
  t.true(driven.maySkipPrepare);
  driven.answer(2, { kind: 'state', state: FRESH_SERIAL_STATE });
  t.deepEqual(driven.asked.slice(-3), ['accept 2', 'accept 3', 'accept 1']);
  t.false(driven.maySkipPrepare);
});

test('a round that can no longer reach a quorum restarts without waiting for a replica it did not contact', (t) => {
  const driven = new DriverFixture();
  driven.alive = 0b011;
  driven.write();
  t.deepEqual(driven.asked.splice(0), ['prepare 2']);
  driven.alive = 0b111;
  driven.answer(2, { kind: 'refused', promised: { counter: 20, node: 3, generation: 1 } });
  driven.fireTimers();
  t.deepEqual(driven.asked, ['prepare 2', 'prepare 3']);
});

test('a phase begins again after half a second, or after four round trips to distant acceptors', (t) => {
  for (const [roundTripMs, timeoutMs] of [
    [1, 500],
    [200, 800],
  ]) {
    const driven = new DriverFixture();
    driven.roundTripMs = roundTripMs;
    driven.alive = 0b011;
    driven.write();
    driven.alive = 0b111;
    driven.sweep(timeoutMs);
    t.deepEqual(driven.asked.splice(0), ['prepare 2']);
    driven.sweep(timeoutMs + 1);
    t.deepEqual(driven.asked, ['prepare 2', 'prepare 3']);
  }
});

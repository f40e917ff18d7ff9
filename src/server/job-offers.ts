import {
  encodeJobOffers,
  type JobOffer,
  type JobsPoll,
  keyHash,
  type JobOffers as Offers,
  Opcode,
  textBytes,
  viewOf,
} from '@memdb/protocol';
import type { Timer, Timers } from '../ports/timers.js';
import type { Turn } from '../ports/turn.js';
import { type Replies, type ReplyError, refusal } from '../requests/replies.js';
import type { ReplyContext } from '../requests/request.js';
import type { SerialMaintenance } from '../serial/serial-maintenance.js';
import type { ListedSpace } from '../storage/index/due-spaces.js';
import type { ListedQueue } from '../storage/index/queue-census.js';
import type { Store } from '../storage/store.js';
import { notPermitted } from './request-rights.js';

export interface JobOffersOptions {
  readonly hashSeed: number;
  readonly store: Store;
  readonly replies: Replies;
  readonly timers: Timers;
  readonly turn: Turn;
  readonly serial: Pick<SerialMaintenance, 'isResponsibleFor'>;
}

interface WaitingPoll extends JobsPoll, Pick<ReplyContext, 'target' | 'correlation'> {
  readonly untilMs: number;
}

/** The polls that wait for one queue, by worker. */
interface Waiters {
  readonly polls: Map<number, WaitingPoll>;
  timer: Timer | undefined;
  timerMs: number;
}

/** For this long, jobs that were offered to one worker are offered to no other. */
const OFFER_MS = 1000;
/** A replica looks again at a due space of another after as long as that has been due, within these bounds. */
const [PASSED_OVER_MS_MIN, PASSED_OVER_MS_MAX] = [1000, 10_000];
/** The spaces that one poll looks at in one turn. */
const VISITS_MAX = 2048;
const POLLS_OF_CONNECTION_MAX = 4096;
const WAIT_MS_MAX = 120_000;
const NO_OFFERS: Offers = { offers: [], hasMore: false };
const TOO_MANY_POLLS = refusal('overloaded', `a connection may have ${POLLS_OF_CONNECTION_MAX} workers`);

/**
 * Tells workers which spaces have jobs for them (docs/design/jobs.md#offers). It writes nothing, and a wrong offer costs only an empty
 * take. Hot path.
 */
export class JobOffers {
  readonly #options: JobOffersOptions;
  /** By queue. */
  readonly #waiters: Map<string, Waiters> = new Map();
  readonly #pollCounts: WeakMap<object, number> = new WeakMap();
  readonly #news: Set<string> = new Set();

  constructor(options: JobOffersOptions) {
    this.#options = options;
    options.store.census.queues.onNews = (queue) => {
      if (!this.#waiters.has(queue)) return;
      if (this.#news.size === 0) options.timers.endOfTurn(this.#serveNews);
      this.#news.add(queue);
    };
  }

  /** Returns why the poll is refused, if it is. */
  poll({ target, correlation }: ReplyContext, asked: JobsPoll): ReplyError | undefined {
    const { turn } = this.#options;
    const denial = notPermitted(target.rights?.missingKey('write', textBytes(asked.queue)));
    const count = this.#pollCounts.get(target.session) ?? 0;
    if (denial !== undefined || count >= POLLS_OF_CONNECTION_MAX) return denial ?? TOO_MANY_POLLS;
    const waiters = this.#waiters.getOrInsertComputed(asked.queue, () => ({
      polls: new Map(),
      timer: undefined,
      timerMs: 0,
    }));
    const earlier = waiters.polls.get(asked.worker);
    if (earlier !== undefined) this.#answer(waiters, earlier, NO_OFFERS);
    this.#takeBack(asked);
    // It does not count as in flight, since a client abandons it without notice.
    target.inflight--;
    this.#pollCounts.set(target.session, (this.#pollCounts.get(target.session) ?? 0) + 1);
    waiters.polls.set(asked.worker, {
      ...asked,
      target,
      correlation,
      untilMs: turn.nowMs + Math.min(asked.waitMs, WAIT_MS_MAX),
    });
    this.#serve(asked.queue);
    return undefined;
  }

  stop(): void {
    for (const { timer } of this.#waiters.values()) if (timer !== undefined) this.#options.timers.stop(timer);
    this.#waiters.clear();
  }

  /** A space whose offer has found no room keeps its turn. */
  #takeBack({ queue: name, returned }: JobsPoll): void {
    const queue = this.#options.store.census.queues.all.get(name);
    for (const offer of returned) {
      const space = queue?.spaces.get(offer.space);
      if (queue === undefined || space === undefined || space.heapAt === -1 || space.offered === 0) continue;
      space.offered = Math.max(0, space.offered - offer.jobs);
      queue.due.wakeAt(space, Math.min(queue.due.heap[0].wakeMs, this.#options.turn.wallMs));
    }
  }

  readonly #serveNews = (): void => {
    const names = [...this.#news];
    this.#news.clear();
    for (const name of names) this.#serve(name);
  };

  #serve(name: string): void {
    const { turn, store, timers } = this.#options;
    const waiters = this.#waiters.get(name);
    if (waiters === undefined) return;
    const queue = store.census.queues.all.get(name);
    let nextMs = Number.POSITIVE_INFINITY;
    for (const poll of waiters.polls.values()) {
      const { target, untilMs, most } = poll;
      const isDue = !target.closed && most !== 0 && queue?.due.firstDue(turn.wallMs) !== undefined;
      const found = isDue ? this.#collect(queue, poll, waiters) : NO_OFFERS;
      if (found.offers.length !== 0 || untilMs <= turn.nowMs || target.closed) this.#answer(waiters, poll, found);
      else nextMs = Math.min(nextMs, untilMs);
    }
    const first = queue?.due.heap[0];
    if (first !== undefined) nextMs = Math.min(nextMs, turn.nowMs + Math.max(1, first.wakeMs - turn.wallMs));
    if (waiters.polls.size !== 0 && waiters.timer !== undefined && waiters.timerMs <= nextMs) return;
    if (waiters.timer !== undefined) timers.stop(waiters.timer);
    if (waiters.polls.size === 0) this.#waiters.delete(name);
    else {
      waiters.timerMs = nextMs;
      waiters.timer = timers.start(Math.ceil(nextMs - turn.nowMs), () => {
        waiters.timer = undefined;
        this.#serve(name);
      });
    }
  }

  /** Gives the first due spaces equal shares of the poll's room. Those of another replica count only if this one has none. */
  #collect({ due }: ListedQueue, poll: WaitingPoll, { polls }: Waiters): Offers {
    const { wallMs } = this.#options.turn;
    const [own, neglected, forOthers]: ListedSpace[][] = [[], [], []];
    const passOver = (space: ListedSpace): void => {
      space.isPassedOver = true;
      due.wakeAt(space, wallMs + Math.max(PASSED_OVER_MS_MIN, Math.min(PASSED_OVER_MS_MAX, wallMs - space.dueMs)));
    };
    for (let visits = 0; own.length < poll.most && visits < VISITS_MAX; visits++) {
      const space = due.firstDue(wallMs);
      if (space === undefined) break;
      due.remove(space);
      const name = textBytes(space.name);
      if (!isFor(poll, space.name, name)) {
        if (polls.values().some((other) => isFor(other, space.name, name))) forOthers.push(space);
        else due.wakeAt(space, wallMs + OFFER_MS);
      } else if (this.#isResponsibleFor(name)) own.push(space);
      else if (space.isPassedOver && neglected.length < poll.most) neglected.push(space);
      else passOver(space);
    }
    if (own.length !== 0) for (const space of neglected) passOver(space);
    for (const space of forOthers) due.wakeAt(space, space.wakeMs);
    const chosen = own.length === 0 ? neglected : own;
    const offers = share(chosen, poll.most);
    for (const space of chosen)
      if (space.offered < space.ready) due.putLast(space, wallMs);
      else due.wakeAt(space, wallMs + OFFER_MS);
    return { offers, hasMore: due.firstDue(wallMs) !== undefined };
  }

  #isResponsibleFor(key: Uint8Array): boolean {
    const { store, serial, hashSeed } = this.#options;
    const view = viewOf(key);
    const hash = keyHash(key, view, 0, key.length, hashSeed);
    if (!store.lookup(hash, view, 0, key.length)) return false;
    const { segment, offset, lsn } = store.found;
    return segment !== undefined && serial.isResponsibleFor(segment, offset, hash, lsn);
  }

  #answer({ polls }: Waiters, { worker, target, correlation }: WaitingPoll, offers: Offers): void {
    polls.delete(worker);
    this.#pollCounts.set(target.session, (this.#pollCounts.get(target.session) as number) - 1);
    target.inflight++;
    this.#options.replies.sendUnlessOutputFull(target, Opcode.jobOffers, correlation, encodeJobOffers(offers));
  }
}

function isFor({ prefix, target }: WaitingPoll, name: string, bytes: Uint8Array): boolean {
  return name.startsWith(prefix) && target.rights?.allowsKey('write', bytes) !== false;
}

/** Each space gets at least one of `most` places, and what one cannot use goes to the others. It counts them as offered. */
function share(spaces: readonly ListedSpace[], most: number): JobOffer[] {
  // A space that wakes with all its jobs offered has lost that offer, or has become due since its root was written.
  for (const space of spaces) if (space.offered >= space.ready) space.offered = 0;
  const wanted = (space: ListedSpace): number => Math.max(1, space.ready - space.offered);
  const shares = new Map<ListedSpace, number>();
  let left = most;
  for (const space of spaces.toSorted((one, other) => wanted(one) - wanted(other))) {
    const jobs = Math.min(wanted(space), Math.floor(left / (spaces.length - shares.size)));
    shares.set(space, jobs);
    left -= jobs;
  }
  return spaces.map((space) => {
    const jobs = shares.get(space) as number;
    space.offered += jobs;
    return { space: space.name, jobs };
  });
}

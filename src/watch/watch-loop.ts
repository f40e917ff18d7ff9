import type { LogNames } from '@memdb/protocol';
import type { WatchLimits } from '../model/limits.js';
import type { Counter } from '../ports/telemetry.js';
import type { Timer, Timers } from '../ports/timers.js';
import type { Turn } from '../ports/turn.js';
import { type ReplyError, refusal } from '../requests/replies.js';
import {
  WATCH_CONCURRENT_READS_INITIAL,
  WATCH_CONCURRENT_READS_INITIAL_SHORT,
  WATCH_IDLE_MS,
  WATCH_SHORT_VERSION_BYTES,
} from './limits.js';
import type { LogsRequest, MemberLogs } from './member-logs.js';
import { commonPrefix, WatchedPrefixes } from './prefix-set.js';
import { WatchStep } from './step.js';
import type { KeyNamePage, WatchReads } from './watch-reads.js';
import type { WatchReplies } from './watch-replies.js';
import { LISTING_DONE, type Positions } from './watch-tokens.js';
import type { Watcher } from './watcher.js';

/**
 * Once the change feed's replies for one batch total this many bytes, the remaining watchers wait for the next batch.
 */
const WATCH_STEP_REPLY_BYTES: number = 32 * 1024 * 1024;

/**
 * Least time from the start of one batch of the change feed to that of the next. Each watcher extends it, since a batch
 * looks at all of them.
 */
const WATCH_STEP_INTERVAL_MS = 2;
const WATCH_STEP_INTERVAL_MS_PER_WATCHER = 0.003;

/**
 * While the change feed sends more versions than this, it pauses after each batch, for each reply at most
 * `WATCH_PAUSE_MS_PER_REPLY`. So many busy watchers get larger replies instead of loading the node more.
 */
const WATCH_PROMPT_VERSIONS_PER_MS = 8;
const WATCH_PAUSE_MS_PER_REPLY = 0.4;

/** For how long the change feed may save up its allowance of versions. */
const WATCH_PROMPT_BURST_MS = 100;

export interface WatchLoopOptions {
  readonly logs: MemberLogs;
  readonly reads: WatchReads;
  readonly answers: WatchReplies;
  readonly timers: Timers;
  readonly turn: Turn;
  readonly limits: WatchLimits;
  readonly keysRead: Counter;
  /** Where the log of a member that has stopped in order ended, or a little earlier; undefined for other members. */
  readonly lsnAtStop: (member: number) => number | undefined;
}

/**
 * Serves the waiting watchers in steps: each polls the members' logs and reads the changed keys
 * (docs/design/watch.md#steps). Steps never overlap, so a watcher receives the versions of a key in order.
 */
export class WatchLoop {
  readonly waiting: Set<Watcher> = new Set();
  readonly #options: WatchLoopOptions;
  readonly #namespace: number;
  /** Sequence number of the latest step (round of polling the logs). Callbacks of earlier steps are ignored. */
  #stepNumber = 0;
  #isStepping = false;
  /** Whether another step (round of polling the logs) should follow the one in progress. */
  #isStepRequested = false;
  /**
   * Whether the last poll of the logs began at the slowest watcher's positions, and left some watchers behind the ends.
   */
  #hasLaggingWatchers = false;
  #timer: Timer | undefined;
  /** When the last step (round of polling the logs) ended. */
  #endedMs = 0;
  #pausedUntilMs = 0;
  /** When the versions sent so far would have been sent at the rate of `WATCH_PROMPT_VERSIONS_PER_MS`. */
  #versionsPaidMs = 0;
  /** The prefixes of the waiting watchers, and of those that have left since `#listedMs` and will mostly be back. */
  #recentPrefixes: Set<string> = new Set();
  #listedMs = 0;
  /** Made of `#recentPrefixes`; undefined after they have changed. */
  #prefixes: WatchedPrefixes | undefined;
  #firstBatch: number = WATCH_CONCURRENT_READS_INITIAL;

  constructor(options: WatchLoopOptions, namespace: number) {
    this.#options = options;
    this.#namespace = namespace;
  }

  add(watcher: Watcher): void {
    watcher.arrivedAt = this.#stepNumber;
    watcher.servedAt = this.#stepNumber;
    this.waiting.add(watcher);
    if (!this.#recentPrefixes.has(watcher.prefix)) this.#prefixes = undefined;
    this.#recentPrefixes.add(watcher.prefix);
    this.#scheduleStep();
  }

  /**
   * Answers watchers whose long poll has timed out, and polls the logs now and then so that idle watchers advance too.
   */
  sweep(nowMs: number): void {
    const { answers } = this.#options;
    for (const watcher of this.waiting) {
      const isOver = watcher.deadlineMs <= nowMs || watcher.target.closed;
      if (!isOver && !(watcher.hasStepped && watcher.untilMs <= nowMs)) continue;
      this.waiting.delete(watcher);
      if (watcher.hasStepped) answers.sendVersions(watcher);
      else answers.fail(watcher, TOO_FEW_NODES_ANSWER);
    }
    if (this.waiting.size === 0 || nowMs - this.#listedMs >= WATCH_IDLE_MS) this.#forgetUnwatchedPrefixes(nowMs);
    if (this.waiting.size !== 0 && nowMs - this.#endedMs >= WATCH_IDLE_MS) this.#scheduleStep();
  }

  #forgetUnwatchedPrefixes(nowMs: number): void {
    const watched = new Set<string>();
    for (const { prefix } of this.waiting) watched.add(prefix);
    if (watched.size !== this.#recentPrefixes.size) this.#prefixes = undefined;
    this.#recentPrefixes = watched;
    this.#listedMs = nowMs;
  }

  #currentPrefixes(): WatchedPrefixes {
    this.#prefixes ??= new WatchedPrefixes(this.#recentPrefixes);
    return this.#prefixes;
  }

  /** Abandons the current poll of the logs, and removes and returns all waiting watchers. */
  clear(): Watcher[] {
    const watchers = [...this.waiting];
    this.waiting.clear();
    this.#stepNumber++;
    this.#isStepping = false;
    if (this.#timer !== undefined) this.#options.timers.stop(this.#timer);
    this.#timer = undefined;
    return watchers;
  }

  #scheduleStep(): void {
    const { timers, turn } = this.#options;
    this.#isStepRequested = true;
    if (this.#isStepping) return;
    this.#timer ??= timers.start(Math.max(0, this.#pausedUntilMs - turn.nowMs), () => {
      this.#timer = undefined;
      if (this.waiting.size !== 0) this.#runStep([...this.waiting]);
    });
  }

  #runStep(early: readonly Watcher[]): void {
    const { logs, reads, limits, keysRead, turn } = this.#options;
    const number = ++this.#stepNumber;
    this.#isStepping = true;
    this.#isStepRequested = false;
    this.#pausedUntilMs = turn.nowMs + WATCH_STEP_INTERVAL_MS + early.length * WATCH_STEP_INTERVAL_MS_PER_WATCHER;
    // Watchers that are far behind and those that are not take turns.
    const first = this.#hasLaggingWatchers ? longestWaiting(early) : undefined;
    if (first !== undefined) first.servedAt = number;
    const prefixes = this.#currentPrefixes();
    const request = this.#buildLogsRequest(early, first?.positions);
    /** As of the arrival of the pages, since a late member may answer while the keys are read. */
    let lastEnds: (number | undefined)[] = [];
    const onPages = (pages: readonly (LogNames | undefined)[], listed: KeyNamePage | undefined): void => {
      if (number !== this.#stepNumber) return;
      const watchers = [...early];
      for (const watcher of this.waiting) {
        const isLate = watcher.arrivedAt === number && prefixes.has(watcher.prefix);
        if (isLate && liesWithinPages(watcher, request.after, pages)) watchers.push(watcher);
      }
      const lsnAtStop = (log: number): number | undefined =>
        this.#options.lsnAtStop(request.members[log]) ?? lastEnds[log];
      const step = new WatchStep(watchers, prefixes, request.after, pages, listed, lsnAtStop);
      const batches = { firstBatch: this.#firstBatch, keysMax: limits.stepKeys };
      step.readChangedKeys(reads, this.#namespace, batches, (count) => {
        keysRead.value += count;
        const areShort = step.versions.end <= count * WATCH_SHORT_VERSION_BYTES;
        if (count !== 0)
          this.#firstBatch = areShort ? WATCH_CONCURRENT_READS_INITIAL_SHORT : WATCH_CONCURRENT_READS_INITIAL;
        if (number === this.#stepNumber) this.#answerWatchers(watchers, step, pages, first === undefined);
      });
    };
    logs.pages(request, (pages) => {
      if (number !== this.#stepNumber) return;
      lastEnds = request.members.map((member) => logs.lastEndOf(member));
      const listedFrom = request.after[pages.length];
      // Without a majority of logs this node may be cut off, and its watchers would silently miss changes.
      if (2 * pages.filter((page) => page !== undefined).length <= pages.length)
        this.#failWatchersWithoutLogMajority(early);
      else if (listedFrom === LISTING_DONE) onPages(pages, undefined);
      else {
        const prefix = commonPrefix(early.map((watcher) => watcher.prefix));
        reads.list(this.#namespace, prefix, listedFrom, (listed) => onPages(pages, listed));
      }
    });
  }

  /**
   * Builds the log query for these watchers, starting at `from` or else at their lowest positions. If no watcher has a
   * position, the logs only report where they end.
   */
  #buildLogsRequest(watchers: readonly Watcher[], from?: Positions): LogsRequest {
    const { members } = this.#options.answers.tokens;
    const lowest = Array.from({ length: members.length + 1 }, () => LISTING_DONE);
    for (const { positions = [] } of watchers) {
      for (let log = 0; log < positions.length; log++) lowest[log] = Math.min(lowest[log], positions[log]);
    }
    const prefixes = this.#currentPrefixes().covering;
    return { namespace: this.#namespace, members, prefixes, after: from ?? lowest };
  }

  #answerWatchers(
    watchers: readonly Watcher[],
    step: WatchStep,
    pages: readonly unknown[],
    isFromLowest: boolean,
  ): void {
    const { answers } = this.#options;
    let bytes = 0;
    let replies = 0;
    let versions = 0;
    let isAtEnd = true;
    for (const watcher of [...watchers].sort((one, other) => one.servedAt - other.servedAt)) {
      if (!this.waiting.has(watcher)) continue;
      if (bytes > WATCH_STEP_REPLY_BYTES) {
        isAtEnd = false;
        break;
      }
      const outcome = step.outcomeOf(watcher);
      const wasListing = watcher.isListing;
      if (outcome.positions !== watcher.positions) watcher.servedAt = this.#stepNumber;
      watcher.positions = outcome.positions;
      watcher.hasStepped = true;
      if (outcome.kind === 'gap') answers.sendStartOrGap(watcher);
      else {
        isAtEnd &&= outcome.isAtEnd;
        if (outcome.versions.length !== 0 || wasListing !== watcher.isListing) {
          bytes += answers.sendVersions(watcher, outcome.versions, step.versions);
          versions += outcome.versions.length;
        } else if (outcome.isStuck) answers.fail(watcher, NO_QUORUM);
        else continue;
      }
      this.waiting.delete(watcher);
      replies++;
    }
    this.#hasLaggingWatchers = isFromLowest && !isAtEnd;
    const pauseMs = this.#pauseAfter(versions, replies);
    this.#finishStep(isAtEnd ? pauseMs : 0);
    if (this.waiting.size === 0) return;
    if (!isAtEnd || this.#isStepRequested) this.#scheduleStep();
    else this.#longPollLogs(pages);
  }

  /** Charges the versions of a step to a token bucket. Only a debt causes a pause, which is short if few were answered. */
  #pauseAfter(versions: number, replies: number): number {
    const { nowMs } = this.#options.turn;
    const dueMs =
      Math.max(this.#versionsPaidMs, nowMs - WATCH_PROMPT_BURST_MS) + versions / WATCH_PROMPT_VERSIONS_PER_MS;
    this.#versionsPaidMs = Math.min(dueMs, nowMs + replies * WATCH_PAUSE_MS_PER_REPLY);
    return Math.max(0, this.#versionsPaidMs - nowMs);
  }

  /** Long-polls the members' logs that answered the last query, and resumes the loop once one has a matching record. */
  #longPollLogs(pages: readonly unknown[]): void {
    const number = this.#stepNumber;
    const { namespace, prefixes, members, after } = this.#buildLogsRequest([...this.waiting]);
    const hasAnswered = (_: number, log: number): boolean => pages[log] !== undefined;
    const request = { namespace, prefixes, members: members.filter(hasAnswered), after: after.filter(hasAnswered) };
    this.#options.logs.longPollLogs(request, () => {
      if (number === this.#stepNumber) this.#scheduleStep();
    });
  }

  #failWatchersWithoutLogMajority(watchers: readonly Watcher[]): void {
    for (const watcher of watchers)
      if (this.waiting.delete(watcher)) this.#options.answers.fail(watcher, TOO_FEW_NODES_ANSWER);
    this.#finishStep(WATCH_STEP_INTERVAL_MS);
    if (this.waiting.size !== 0) this.#scheduleStep();
  }

  #finishStep(pauseMs: number): void {
    this.#isStepping = false;
    this.#endedMs = this.#options.turn.nowMs;
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, this.#endedMs + pauseMs);
  }
}

/**
 * Whether pages that were requested before the watcher arrived can serve it. Its token may be newer than a page, which
 * would look like a gap, and a listing has a prefix of its own.
 */
function liesWithinPages(
  { positions, isListing }: Watcher,
  after: Positions,
  pages: readonly (LogNames | undefined)[],
): boolean {
  if (positions === undefined || isListing) return false;
  return pages.every(
    (page, log) => page === undefined || (after[log] <= positions[log] && positions[log] <= page.endLsn),
  );
}

function longestWaiting(watchers: readonly Watcher[]): Watcher {
  return watchers.reduce((longest, watcher) => (watcher.servedAt < longest.servedAt ? watcher : longest));
}

const TOO_FEW_NODES_ANSWER: ReplyError = refusal(
  'unavailable',
  'half of the nodes or more do not answer this one, so it cannot report what has changed; the watch resumes once they do',
);
const NO_QUORUM: ReplyError = refusal(
  'unavailable',
  'too few replicas of a watched key answer; the watch resumes once they do',
);

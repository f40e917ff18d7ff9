import {
  briefCopy,
  ErrorCode,
  Flag,
  FRAME_HEADER_BYTES,
  frameCorrelation,
  frameEpoch,
  frameFlags,
  type MemDbError,
  Opcode,
  OutgoingBuffer,
  type RangeRequest,
  type WireTopology,
} from '@memdb/protocol';
import type { PeerLink } from '../../cluster/links/peer-link.js';
import { Queue } from '../../model/queue.js';
import type { Counter, Telemetry } from '../../ports/telemetry.js';
import { READ_TIMEOUT } from '../../requests/read-errors.js';
import { type Replies, type ReplyError, refusal } from '../../requests/replies.js';
import type { ReplyContext } from '../../requests/request.js';
import type { RequestsInFlight } from '../../requests/requests-in-flight.js';
import { type Ask, type AskState, Cover, type CoverOptions, isListed } from './cover.js';
import { noRoomError, TOO_MANY_RANGES, tooFewReplicasError } from './errors.js';
import { Listing, ListingStatus } from './listing.js';
import { type MemberListing, type Merged, mergeListings, type SetHint } from './merge-listings.js';
import { encodeHints, encodeListingRequest, type ListingRequest } from './messages.js';
import { RangePage } from './range-page.js';
import { RangeReplica, type RangeReplicaOptions } from './range-replica.js';
import { type KeyReader, RowReads } from './row-reads.js';
import { ScopeNews, type ScopeNewsOptions } from './scope-news.js';

/** A step weighs as much as the rows that it wants, and this many more. */
const STEP_WEIGHT = 32;
/** What the steps in flight may weigh together, and those that begin in one turn. Further ones wait. */
const [WEIGHT_IN_FLIGHT_MAX, WEIGHT_PER_TURN_MAX] = [16_384, 8192];
/** Nor does a step begin while those in flight hold so many bytes of listings and rows. */
const BYTES_IN_FLIGHT_MAX: number = 16 * 2 ** 20;
const PENDING_PAGES_MAX = 16_384;
/** A page with long bounds is refused sooner: when so many bytes would wait if all had its bounds. */
const PENDING_BOUND_BYTES_MAX: number = 8 * 2 ** 20;
/** Other replicas are asked after this time and two round trips. */
const HEDGE_MS = 60;
/**
 * A page that has advanced, or waits for an index, is sent as it is after this time or share of its timeout. Clients take a node for
 * dead that is silent for twice as long.
 */
const [DUE_MS, DUE_SHARE] = [250, 1 / 8];
/** A page waits for this share of its timeout for a busy replica that could spare its keys their rounds. */
const PATIENCE_SHARE = 1 / 2;
/** It waits so long even for one that has stalled, since a false alarm would cost each key a round. */
const STALLED_WAIT_MS = 150;
/** The first step of a page reads so many doubts, and each further one twice as many. So a page advances even where rounds are slow. */
const [DOUBTS_FIRST, DOUBTS_MAX] = [24, 256];
/** A step that had to be given up begins again after this share of the page's age. */
const RETRY_SHARE = 1 / 4;

export interface RangesOptions extends CoverOptions, RangeReplicaOptions, ScopeNewsOptions {
  readonly topology: WireTopology;
  readonly replies: Replies;
  readonly telemetry: Telemetry;
}

/** A client's request for a page, until it is answered. */
interface Call {
  readonly replyTo: ReplyContext;
  readonly page: RangePage;
  readonly reader: KeyReader;
  readonly beganAtMs: number;
  readonly dueAtMs: number;
  step: Step | undefined;
  /** How many doubts its next step may read. */
  doubtsMax: number;
  /** When it joins the queue again; infinite unless it waits for that. */
  retryAtMs: number;
  /** Whether its last step has lacked an index. */
  isBuilding: boolean;
}

/** One round of listings, and then the reads of the names on which they differ. */
interface Step {
  readonly id: number;
  readonly call: Call;
  readonly request: ListingRequest;
  readonly asks: Ask[];
  /** The LSN that this node's own listing waits for. */
  ownLsn: number;
  isMerged: boolean;
  /** What it counts for in `#bytesInFlight`. */
  bytes: number;
}

const STATE_BY_STATUS: readonly AskState[] = Object.keys(ListingStatus) as (keyof typeof ListingStatus)[];
const hasOpenings = ({ listing }: Ask): boolean => listing?.hasOpenings === true;
const isWaiting = ({ state }: Ask): boolean => state === 'waiting';
const mayList = ({ state }: Ask): boolean => state === 'listed' || state === 'waiting' || state === 'late';
const mayListLater = ({ state }: Ask): boolean => state === 'building' || state === 'again';

/**
 * Coordinates the pages of ranges in the databases 0 to 15 (docs/design/ranges.md#a-page). No state is kept between two pages.
 *
 * Invariant: the listings and reads of one step all belong to one epoch.
 */
export class Ranges implements RequestsInFlight {
  readonly replica: RangeReplica;
  readonly news: ScopeNews;
  readonly cover: Cover;
  readonly #options: RangesOptions;
  readonly #calls: Set<Call> = new Set();
  readonly #queue: Queue<Call> = new Queue();
  readonly #steps: Map<number, Step> = new Map();
  readonly #out: OutgoingBuffer = new OutgoingBuffer();
  readonly #rowReads: RowReads;
  readonly #listings: Counter;
  #awaitingDurability: Step[] = [];
  #lastId = 0;
  #weightInFlight = 0;
  #bytesInFlight = 0;
  #weightOfTurn = 0;
  #isBeginning = false;
  #promotion: number | undefined;

  constructor(options: RangesOptions) {
    const { telemetry } = options;
    this.#options = options;
    this.replica = new RangeReplica(options);
    this.news = new ScopeNews(options);
    this.cover = new Cover(options);
    this.#promotion = options.topology.promotion?.epoch;
    this.#listings = telemetry.counter('range_listings_total', 'Lists of names that this node has asked replicas for.');
    this.#rowReads = new RowReads(options);
  }

  /** The number of requests that are not answered yet. */
  get pending(): number {
    return this.#calls.size;
  }

  /** Answers with a page of the names that begin with one of the `readable` prefixes. Hot path. */
  read(asked: ReplyContext, request: RangeRequest, readable: readonly string[], reader: KeyReader): void {
    const { target, opcode, correlation, deadlineMs, isPatient } = asked;
    const { nowMs } = this.#options.turn;
    const call: Call = {
      replyTo: { target, opcode, correlation, deadlineMs, isPatient },
      page: new RangePage(request, readable),
      reader,
      beganAtMs: nowMs,
      dueAtMs: nowMs + Math.min(DUE_MS, DUE_SHARE * (deadlineMs - nowMs)),
      step: undefined,
      doubtsMax: DOUBTS_FIRST,
      retryAtMs: Number.POSITIVE_INFINITY,
      isBuilding: false,
    };
    // The queue also holds calls that have timed out.
    const pending = Math.max(this.#calls.add(call).size, this.#queue.size);
    const boundBytes = request.from.length + request.to.length + request.prefix.length + request.position.length;
    if (pending > PENDING_PAGES_MAX || pending * boundBytes > PENDING_BOUND_BYTES_MAX)
      this.#fail(call, TOO_MANY_RANGES);
    else this.#goOn(call);
  }

  #goOn(call: Call): void {
    const { page } = call;
    // A page that waits in the queue holds no rows.
    const mustWait = this.#queue.size !== 0 || !this.#hasRoom;
    if (page.isFull || page.part === undefined || (mustWait && page.bytes !== 0)) this.#reply(call);
    else this.#queue.push(call);
    this.#beginSteps();
  }

  get #hasRoom(): boolean {
    return this.#weightInFlight < WEIGHT_IN_FLIGHT_MAX && this.#bytesInFlight < BYTES_IN_FLIGHT_MAX;
  }

  #hold(step: Step, bytes: number): void {
    step.bytes += bytes;
    this.#bytesInFlight += bytes;
  }

  #beginSteps(): void {
    if (this.#isBeginning) return;
    this.#isBeginning = true;
    while (this.#queue.size !== 0 && this.#hasRoom) {
      this.#options.turn.wake();
      if (this.#weightOfTurn >= WEIGHT_PER_TURN_MAX) break;
      const call = this.#queue.shift() as Call;
      if (this.#calls.has(call)) this.#beginStep(call);
    }
    this.#isBeginning = false;
  }

  /** Call at the end of each turn. */
  flush(): void {
    this.#weightOfTurn = 0;
    this.#rowReads.flush();
    if (this.#queue.size !== 0) this.#beginSteps();
  }

  #beginStep(call: Call): void {
    const { self, store, turn } = this.#options;
    const request = call.page.listingRequest;
    this.#lastId = (this.#lastId + 1) >>> 0;
    const step: Step = { id: this.#lastId, call, request, asks: [], ownLsn: 0, isMerged: false, bytes: 0 };
    call.step = step;
    this.#steps.set(step.id, step);
    this.#weightInFlight += STEP_WEIGHT + request.limit;
    this.#weightOfTurn += STEP_WEIGHT + request.limit;
    this.#hold(step, call.page.bytes);
    this.news.onUsed(request.database, request.stem);
    if (this.cover.shareOf(self) !== 0) {
      const { replica } = this;
      this.#listings.value++;
      replica.list({ ...request, limit: this.#limitOf(self, request) });
      this.#weightOfTurn += Math.max(0, replica.visited - request.limit);
      const listing = new Listing(briefCopy(replica.out.bytes, 0, replica.out.end));
      const state = replica.lsn > store.durableLsn ? 'waiting' : STATE_BY_STATUS[listing.status];
      step.asks.push({ member: self, state, wantsValues: request.wantsValues, atMs: turn.nowMs, listing });
      step.ownLsn = replica.lsn;
      this.#hold(step, listing.bytes.length);
      if (state === 'waiting') this.#awaitingDurability.push(step);
    }
    this.#advance(step);
  }

  /** Each node may have a name in each folder. */
  #limitOf(member: number, { limit, delimiter }: ListingRequest): number {
    return delimiter === '' ? this.cover.limitOf(member, limit) : limit;
  }

  #endStep(call: Call): void {
    const { step } = call;
    if (step === undefined) return;
    call.step = undefined;
    this.#steps.delete(step.id);
    this.#bytesInFlight -= step.bytes;
    this.#weightInFlight -= STEP_WEIGHT + step.request.limit;
    if (this.#queue.size !== 0) this.#options.turn.wake();
  }

  /** Asks the nodes that are missing, and merges once enough have listed. */
  #advance(step: Step): void {
    const { call, request, asks } = step;
    const { cover } = this;
    if (call.step !== step || step.isMerged) return;
    // The remaining replicas can prove an opening decided, which spares each of these keys a round.
    const wantsAll = asks.some(hasOpenings);
    const first = asks.length;
    cover.extend(asks, this.#options.turn.nowMs, request.wantsValues, wantsAll);
    for (let at = first; at < asks.length; at++) this.#send(step, asks[at]);
    if (cover.setWithoutQuorum(asks, isListed) === undefined) {
      if (!wantsAll || !asks.some((ask) => this.#isWorthWaitingFor(ask, call))) this.#merge(step);
    } else if (!asks.some(isWaiting)) this.#onStuck(step);
  }

  #send({ id, request, call }: Step, { member, wantsValues }: Ask): void {
    const { links, turn } = this.#options;
    const link = links[member] as PeerLink;
    const body = encodeListingRequest(request, this.#limitOf(member, request), wantsValues);
    const timeoutMs = Math.max(1, Math.ceil(call.replyTo.deadlineMs - turn.nowMs));
    const at = link.begin(Opcode.rangeNames, 0, id, timeoutMs, body.length);
    link.out.bytes.set(body, at);
    this.#listings.value++;
  }

  /** Nobody is left to ask, and no answer is due. */
  #onStuck({ call, asks, request }: Step): void {
    const { store, turn } = this.#options;
    const lacking = this.cover.setWithoutQuorum(asks, (ask) => mayList(ask) || mayListLater(ask));
    if (lacking !== undefined) {
      const full = asks.filter(({ state, member }) => state === 'no-room' && lacking.members.includes(member));
      const scopes = store.orderedNames.scopesOf(request.database, request.stem);
      const members = full.map(({ member }) => member);
      this.#fail(
        call,
        full.length === 0 ? tooFewReplicasError(lacking.members) : noRoomError(scopes, request.stem, members),
      );
    } else if (asks.some(mayListLater)) {
      this.#endStep(call);
      call.isBuilding = asks.some(({ state }) => state === 'building');
      call.retryAtMs = turn.nowMs + RETRY_SHARE * (turn.nowMs - call.beganAtMs);
    }
  }

  /** Handles a replica's reply. Throws ProtocolError when it is malformed. Hot path. */
  onListing(link: PeerLink, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const step = this.#steps.get(frameCorrelation(view, start));
    const ask = step?.asks.find(({ member }) => member === link.number);
    if (step === undefined || ask === undefined || step.isMerged) return;
    const body = start + FRAME_HEADER_BYTES;
    if (frameEpoch(view, start) !== this.#options.sets.epoch) ask.state = 'again';
    else if ((frameFlags(view, start) & Flag.error) !== 0) {
      const code = end - body >= 2 ? view.getUint16(body, true) : 0;
      ask.state = code === ErrorCode['wrong-epoch'] || code === ErrorCode.overloaded ? 'again' : 'lost';
    } else {
      ask.listing = new Listing(briefCopy(bytes, body, end));
      ask.state = STATE_BY_STATUS[ask.listing.status];
      this.#hold(step, end - body);
    }
    this.#advance(step);
  }

  #merge(step: Step): void {
    const { call, request, asks } = step;
    const { sets, turn } = this.#options;
    step.isMerged = true;
    call.isBuilding = false;
    const listings = asks.filter(isListed) as MemberListing[];
    const merged = mergeListings(listings, request, sets, turn.wallMs, call.page.bytes, call.doubtsMax);
    call.doubtsMax = Math.min(DOUBTS_MAX, 2 * call.doubtsMax);
    const rows = merged.rows.filter(({ state }) => state === 'unread');
    const { saturation } = call.replyTo.target;
    if (rows.length === 0) this.#finishStep(call, merged, undefined);
    else if (saturation !== undefined) this.#fail(call, saturation);
    else
      this.#rowReads.add({
        rows,
        request,
        reader: call.reader,
        hints: merged.hints,
        isWanted: () => call.step === step,
        onRead: (failure) => this.#finishStep(call, merged, failure),
      });
  }

  #finishStep(call: Call, merged: Merged, failure: MemDbError | undefined): void {
    const { hints } = merged;
    this.#endStep(call);
    if (hints.length !== 0) this.#sendHints(call.page.request.database, hints);
    call.page.add(merged);
    if (failure === undefined) this.#goOn(call);
    else this.#fail(call, refusal(failure.code, failure.message));
  }

  #sendHints(database: number, hints: readonly SetHint[]): void {
    const { self, links } = this.#options;
    const sets = new Set(hints.map(({ set }) => set));
    for (const member of new Set([...sets].flatMap(({ members }) => members))) {
      const own = hints.filter(({ set }) => set.members.includes(member));
      if (member === self) this.replica.onHints(database, own);
      else links[member]?.send(Opcode.rangeHints, encodeHints(database, own));
    }
  }

  /** The client gets the page so far, if there is one. Its next request then meets the error, if that lasts. */
  #fail(call: Call, error: ReplyError): void {
    const { target, opcode, correlation } = call.replyTo;
    if (call.page.hasAdvanced) {
      this.#reply(call);
      return;
    }
    this.#endStep(call);
    this.#calls.delete(call);
    this.#options.replies.error(target, opcode, correlation, error);
  }

  #reply(call: Call): void {
    const { target, opcode, correlation } = call.replyTo;
    const out = this.#out;
    this.#endStep(call);
    this.#calls.delete(call);
    call.page.writeTo(out, call.isBuilding);
    this.#options.replies.sendUnlessOutputFull(target, opcode, correlation, out.bytes.subarray(0, out.end));
  }

  onDurable(lsn: number): void {
    if (this.#awaitingDurability.length === 0) return;
    const waiting = this.#awaitingDurability.filter((step) => step.call.step === step && !step.isMerged);
    this.#awaitingDurability = waiting.filter(({ ownLsn }) => ownLsn > lsn);
    for (const step of waiting) {
      if (step.ownLsn > lsn) continue;
      step.asks[0].state = 'listed';
      this.#advance(step);
    }
  }

  onSilent(member: number): void {
    for (const step of [...this.#steps.values()]) {
      const ask = step.asks.find((one) => one.member === member);
      if (ask?.state === 'waiting') ask.state = 'late';
      if (ask?.state === 'late') this.#advance(step);
    }
  }

  onLost(member: number): void {
    for (const step of [...this.#steps.values()]) {
      const ask = step.asks.find((one) => one.member === member);
      if (ask === undefined || isListed(ask)) continue;
      ask.state = 'lost';
      this.#advance(step);
    }
  }

  /** After a promotion a quorum may no longer hold what an unlisted name relies on. */
  onEpoch({ promotion }: WireTopology): void {
    const { orderedNames } = this.#options.store;
    orderedNames.onApplications();
    if (promotion?.epoch !== this.#promotion) {
      this.#promotion = promotion?.epoch;
      orderedNames.clear();
      this.news.forget();
    }
    this.cover.onEpoch();
    for (const { call } of [...this.#steps.values()]) {
      this.#endStep(call);
      this.#queue.push(call);
      this.#options.turn.wake();
    }
  }

  sweep(nowMs: number): void {
    this.news.sweep(nowMs);
    if (this.#awaitingDurability.length !== 0) this.onDurable(this.#options.store.durableLsn);
    for (const call of [...this.#calls]) {
      const { replyTo, step } = call;
      if (!this.#calls.has(call)) continue;
      if (nowMs >= call.dueAtMs && (call.isBuilding || call.page.hasAdvanced)) this.#reply(call);
      else if (nowMs >= replyTo.deadlineMs || replyTo.target.closed) this.#fail(call, READ_TIMEOUT);
      else if (step !== undefined) this.#hedge(step, nowMs);
      else if (nowMs >= call.retryAtMs) {
        call.retryAtMs = Number.POSITIVE_INFINITY;
        this.#queue.push(call);
      }
    }
    this.#beginSteps();
  }

  #hedge(step: Step, nowMs: number): void {
    for (const ask of step.asks) {
      const roundTripMs = this.#options.links[ask.member]?.roundTrip.ms ?? 0;
      if (isWaiting(ask) && nowMs - ask.atMs > HEDGE_MS + 2 * roundTripMs) ask.state = 'late';
      if (ask.state === 'late') this.#options.health.expect(ask.member);
    }
    this.#advance(step);
  }

  /**
   * Whether to wait for a replica that could prove openings decided. A late one may only be slow: nobody can list in its place, and a
   * round for each key would slow it down further.
   */
  #isWorthWaitingFor({ member, state, atMs }: Ask, { beganAtMs, dueAtMs, replyTo }: Call): boolean {
    if (state !== 'late') return state === 'waiting';
    const { health, links, turn } = this.#options;
    const { nowMs } = turn;
    const dueMs = dueAtMs - beganAtMs;
    const isSilent = nowMs - (links[member]?.heardMs ?? nowMs) >= 2 * dueMs;
    if (isSilent || (health.isStalled(member) && nowMs - atMs >= STALLED_WAIT_MS)) return false;
    if (nowMs - beganAtMs >= PATIENCE_SHARE * (replyTo.deadlineMs - beganAtMs)) return false;
    return nowMs - atMs < dueMs || health.reportOf(member)?.isBusy === true;
  }
}

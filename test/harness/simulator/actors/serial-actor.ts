import {
  type AnsweredRange,
  clientOperationId,
  encodeKeyChange,
  type KeyChange,
  Namespace,
  Opcode,
  type OperationId,
  Resolution,
  type SerialRequest,
} from '@memdb/protocol';
import { checkHeldByAll } from '../checks/held-by-all.js';
import type { SeenStamp } from '../checks/history.js';
import {
  appliedOutput,
  comparedBy,
  type RegisterOutput,
  type RegisterRequest,
  writtenBy,
} from '../checks/register-model.js';
import type { SerialEvent } from '../checks/serial-history.js';
import type { Actor, WorkloadContext } from '../run/workload.js';
import type { SimRandom } from '../world/sim-random.js';
import { type BareClient, type BareReply, LEVEL } from './bare-client.js';
import { BareConnections, replyOrLoss } from './connections.js';

const TIMEOUT_MS = 600;
/** The most attempts of one operation. Each goes to a random node. */
const ATTEMPTS_MAX = 4;
/** Share of serial writes that use the operation `change`. */
const CHANGE_SHARE = 0.3;
/** Share of plain operations at consistency `all`. */
const ALL_SHARE = 0.2;
const PLAIN_SET = 'plain set';
/** Times to live, from shorter than a retry to longer than a run. */
const TTLS_MS = [5, 50, 200, 1000, 150_000];
const NO_REQUEST = {
  namespace: Namespace.key,
  ttlMs: 0,
  id: undefined,
  isRepeated: false,
  expected: undefined,
  value: undefined,
};

/**
 * A client that mixes serial and plain operations on serial keys, one at a time. It resends each serial operation to
 * other nodes until it has an answer (docs/design/serial-keys.md#an-operation-has-its-effect-once).
 */
export class SerialActor implements Actor {
  readonly #context: WorkloadContext;
  readonly #name: string;
  readonly #random: SimRandom;
  /** Separate generators for times to live, stray attempts, `change` and levels, so that they do not shift other draws. */
  readonly #ttls: SimRandom;
  readonly #strays: SimRandom;
  readonly #changes: SimRandom;
  readonly #levels: SimRandom;
  /** The serial writes so far. `isFirstLate`: the first attempt is delayed, and may still arrive as a stray. */
  readonly #written: { readonly event: SerialEvent; readonly id: OperationId; isFirstLate: boolean }[] = [];
  readonly #connections: BareConnections;
  readonly #sessionLow: number;
  readonly #sessionHigh: number;
  #counter = 0;
  #lastSequence = 0;
  #answeredAbove = 0;
  #answeredUpTo = 0;
  #isBusy = false;
  #values = 0;
  #restUntilMs = 0;

  constructor(context: WorkloadContext, name: string) {
    this.#context = context;
    this.#name = name;
    this.#random = context.world.random.fork(name);
    this.#ttls = this.#random.fork('ttl');
    this.#strays = this.#random.fork('stray');
    this.#changes = this.#random.fork('change');
    this.#levels = this.#random.fork('level');
    this.#connections = new BareConnections(context.world, name, context.options.tenancy.key);
    this.#sessionLow = this.#random.uint32();
    this.#sessionHigh = this.#random.uint32();
  }

  act(): void {
    if (this.#isBusy || this.#context.world.nowMs < this.#restUntilMs) return;
    const connection = this.#anyConnection();
    if (connection === undefined) return;
    const { workload, options } = this.#context;
    const key = workload.serialKey(this.#random);
    if (this.#strays.chance(options.serialStrayShare)) this.#stray(key);
    if (options.areShortLived) this.#shortLived(connection, key);
    else if (workload.serial.count(key) > 0 && !workload.isSerial(key)) this.#beforeSerial(connection, key);
    else if (!workload.isSerial(key)) this.#firstOperation(connection, key);
    else this.#mixed(connection, key);
  }

  unanswered(): string[] {
    return [];
  }

  /** The first operation on a key: a plain write, which a later CAS makes serial, or the CAS itself. */
  #firstOperation(connection: BareClient, key: string): void {
    if (this.#random.chance(0.6)) this.#plainSet(connection, key);
    else this.#serialOp(connection, key, { kind: 'cas', expected: undefined, next: this.#value() });
  }

  /** The key may not be serial yet. Uses only serial operations, so that no plain write is stamped twice. */
  #beforeSerial(connection: BareClient, key: string): void {
    const random = this.#random;
    const expected = random.chance(0.5) ? undefined : this.#context.workload.lastSerialValue(key);
    if (random.chance(0.6)) this.#serialOp(connection, key, { kind: 'cas', expected, next: this.#value() });
    else this.#serialOp(connection, key, random.chance(0.5) ? { kind: 'get' } : { kind: 'set', value: this.#value() });
  }

  #mixed(connection: BareClient, key: string): void {
    const random = this.#random;
    const dice = random.below(20);
    if (dice < 2) this.#plainSet(connection, key);
    else if (dice < 3) this.#plainDelete(connection, key);
    else if (dice < 5) this.#plainGet(connection, key);
    else if (dice < 9) this.#serialOp(connection, key, { kind: 'get' });
    else if (dice < 11) this.#serialOp(connection, key, { kind: 'set', value: this.#value() });
    else if (dice < 12) this.#serialOp(connection, key, { kind: 'set', value: undefined });
    else {
      const expected = random.chance(0.15) ? undefined : this.#context.workload.lastSerialValue(key);
      this.#serialOp(connection, key, { kind: 'cas', expected, next: this.#value() });
    }
  }

  /** The key is absent half of the time, and may be plain or serial. */
  #shortLived(connection: BareClient, key: string): void {
    const random = this.#random;
    const { workload } = this.#context;
    const dice = random.between(workload.serial.hasPlainWrite(key) ? 4 : 0, 20);
    const expected = random.chance(0.4) ? undefined : workload.lastSerialValue(key);
    if (dice < 2) this.#plainSet(connection, key);
    else if (dice < 4) this.#plainDelete(connection, key);
    else if (dice < 6) this.#plainGet(connection, key);
    else if (dice < 8) this.#serialOp(connection, key, { kind: 'get' });
    else if (dice < 9) this.#serialOp(connection, key, { kind: 'set', value: this.#value() });
    else if (dice < 13) this.#serialOp(connection, key, { kind: 'set', value: undefined });
    else this.#serialOp(connection, key, { kind: 'cas', expected, next: dice < 15 ? undefined : this.#value() });
  }

  #plainSet(connection: BareClient, key: string): void {
    const value = this.#value();
    const event = this.#begin(key, { kind: 'set', value }, PLAIN_SET);
    this.#context.workload.serial.onPlainWrite(event);
    connection.observe(this.#counter);
    const { level, done } = this.#plain(event, connection);
    connection.set(key, value, level, done, TIMEOUT_MS, event.ttlMs);
  }

  #plainDelete(connection: BareClient, key: string): void {
    const event = this.#begin(key, { kind: 'set', value: undefined }, 'plain delete');
    this.#context.workload.serial.onPlainWrite(event);
    connection.observe(this.#counter);
    const { level, done } = this.#plain(event, connection);
    connection.delete(key, level, done, TIMEOUT_MS);
  }

  #plainGet(connection: BareClient, key: string): void {
    const event = this.#begin(key, { kind: 'get' }, 'plain get');
    const { level, done } = this.#plain(event, connection);
    connection.get(key, level, done, TIMEOUT_MS);
  }

  /** Draws the consistency of a plain operation, and returns what takes its reply. */
  #plain(event: SerialEvent, connection: BareClient): { level: number; done: (reply: BareReply) => void } {
    const { cluster, broken } = this.#context;
    const level = this.#levels.chance(ALL_SHARE) ? LEVEL.all : LEVEL.quorum;
    const epoch = cluster.topology?.epoch;
    const done = this.#once(event, connection, (reply) => {
      const { error } = reply;
      if (error !== undefined) {
        this.#note(event, () => `is refused, ${error.outcome}: ${error.message}`);
        this.#fail(event, error.outcome);
        return;
      }
      // The stamp of an absent key may be a purge watermark, which differs between the replicas.
      if (level === LEVEL.all && !reply.absent) checkHeldByAll(cluster, event.key, reply, epoch, broken);
      this.#answer(event, this.#outputOf(event, reply), reply);
    });
    return { level, done };
  }

  #serialOp(connection: BareClient, key: string, asked: RegisterRequest): void {
    const input = this.#changes.chance(CHANGE_SHARE) ? byChange(asked) : asked;
    const event = this.#begin(key, input, 'serial');
    this.#counter++;
    const id = input.kind === 'get' ? undefined : clientOperationId(this.#counter, this.#sessionLow, this.#sessionHigh);
    const isFirstLate = id !== undefined && this.#strays.chance(3 * this.#context.options.serialStrayShare);
    if (id !== undefined) this.#written.push({ event, id, isFirstLate });
    this.#sendAttempt(connection, event, id, 1, isFirstLate);
  }

  /**
   * Sends a stray (a delayed attempt of an old write), and ignores the answer. An applied write must not be applied
   * again; one of unknown outcome may be applied now. Failed comparisons are not resent, since the key does not
   * remember them.
   */
  #stray(key: string): void {
    const sent = this.#written.filter(({ event }) => event.key === key && !event.isVoid && !hasFailed(event));
    const connection = this.#anyConnection(this.#strays);
    if (sent.length === 0 || connection === undefined) return;
    const stray = this.#strays.pick(sent);
    const { event, id } = stray;
    this.#note(event, () => `a stray copy arrives at ${connection.host}`);
    connection.observe(this.#counter);
    // Only one attempt is the first; all others are marked as repeated.
    const isFirst = stray.isFirstLate && this.#strays.chance(0.5);
    if (isFirst) stray.isFirstLate = false;
    const request = requestOf(event, id, !isFirst);
    connection.serial(opcodeOf(event.input), request, () => undefined, TIMEOUT_MS);
  }

  /** Sends one attempt, and retries until one is answered. `maySent`: an earlier attempt may be in flight. */
  #sendAttempt(
    connection: BareClient,
    event: SerialEvent,
    id: OperationId | undefined,
    attempt: number,
    maySent: boolean,
  ): void {
    const { input } = event;
    const opcode = opcodeOf(input);
    // Sometimes a duplicate goes out first, whose answer is ignored.
    const other = id !== undefined && this.#random.chance(0.1) ? this.#anyConnection() : undefined;
    const isDouble = other !== undefined && other !== connection;
    if (isDouble) {
      other.observe(this.#counter);
      other.serial(opcode, requestOf(event, id, maySent), () => undefined, TIMEOUT_MS);
    }
    const answered = id === undefined ? undefined : this.#answeredBefore(id, maySent || isDouble);
    const request = { ...requestOf(event, id, maySent || isDouble), answered };
    connection.observe(this.#counter);
    this.#note(event, () => `copy ${attempt} at ${connection.host} of ${JSON.stringify(input)}`);
    const next = (outcome: string): void => {
      // An attempt that had no effect says nothing about the other attempts.
      const isOnlyAttempt = !maySent && !isDouble;
      if (isOnlyAttempt && (input.kind === 'get' || outcome === 'not-applied')) this.#fail(event, 'not-applied');
      else if (attempt < ATTEMPTS_MAX) this.#retry(event, id, attempt + 1);
      else if (id !== undefined && this.#random.chance(0.5)) this.#resolve(event, id);
      else this.#fail(event, 'unknown');
    };
    const onReply = (reply: BareReply): void => {
      const { error } = reply;
      if (error === undefined && !maySent && !isDouble) this.#answeredUpTo = id?.sequence ?? this.#answeredUpTo;
      if (error === undefined) this.#answer(event, this.#outputOf(event, reply), reply);
      else {
        this.#note(event, () => `copy ${attempt} is refused, ${error.outcome}: ${error.message}`);
        next(error.outcome);
      }
    };
    const done = this.#once(event, connection, onReply, () => next('unknown'));
    connection.serial(opcode, request, done, TIMEOUT_MS);
  }

  /**
   * The range of recent writes that were answered without a retry. Undefined if the load sends strays, since any of
   * those writes may be resent.
   */
  #answeredBefore({ sequence }: OperationId, isRepeated: boolean): AnsweredRange | undefined {
    const { areShortLived, serialStrayShare } = this.#context.options;
    if (this.#answeredUpTo !== this.#lastSequence) this.#answeredAbove = this.#lastSequence;
    this.#lastSequence = sequence;
    const range = { above: this.#answeredAbove, upTo: this.#answeredUpTo };
    return areShortLived && serialStrayShare === 0 && !isRepeated && range.upTo > range.above ? range : undefined;
  }

  #retry(event: SerialEvent, id: OperationId | undefined, attempt: number): void {
    const { world } = this.#context;
    world.at(world.nowMs + this.#random.between(1, 200), () => {
      const connection = this.#anyConnection();
      if (connection === undefined) {
        if (attempt < ATTEMPTS_MAX) this.#retry(event, id, attempt + 1);
        else this.#fail(event, 'unknown');
      } else this.#sendAttempt(connection, event, id, attempt, true);
    });
  }

  /** Resolves an unknown outcome. A write that is reported as not applied must never be seen. */
  #resolve(event: SerialEvent, id: OperationId): void {
    const connection = this.#anyConnection();
    if (connection === undefined) {
      this.#fail(event, 'unknown');
      return;
    }
    connection.observe(this.#counter);
    const request: SerialRequest = { ...NO_REQUEST, key: Buffer.from(event.key), id };
    const done = this.#once(event, connection, ({ resolved }) => {
      this.#note(event, () => `resolved ${resolved?.resolution}`);
      if (resolved?.resolution === Resolution.notApplied) this.#fail(event, 'not-applied');
      else if (resolved?.resolution === Resolution.applied) this.#answer(event, appliedOutput(event.input));
      else this.#fail(event, 'unknown');
    });
    connection.serial(Opcode.resolve, request, done, TIMEOUT_MS);
  }

  #begin(key: string, input: RegisterRequest, how: string): SerialEvent {
    const { workload } = this.#context;
    this.#isBusy = true;
    workload.begun++;
    const ttlMs = this.#ttlOf(key, input, how);
    const event = workload.serial.begin(key, input, ttlMs);
    this.#note(event, () => `begins ${how} ${JSON.stringify(input)}${ttlMs === 0 ? '' : ` for ${ttlMs} ms`}`);
    return event;
  }

  /** Draws a time to live. A plain key gets none while clocks are wrong, since its answers could then alternate. */
  #ttlOf(key: string, input: RegisterRequest, how: string): number {
    const { options, workload } = this.#context;
    if (writtenBy(input) === undefined || !this.#ttls.chance(options.serialTtlShare)) return 0;
    const ttlMs = this.#ttls.pick(TTLS_MS);
    return options.movesClocks && how === PLAIN_SET && !workload.isSerial(key) ? 0 : ttlMs;
  }

  /** `stamp`: the version that the answer names, if any. */
  #answer(event: SerialEvent, output: RegisterOutput, stamp?: SeenStamp): void {
    const { workload } = this.#context;
    if (stamp !== undefined) workload.serialWatch?.onAnswered(event.key, stamp, isAbsence(output));
    if (output.kind === 'compared' && !output.applied) workload.serialWatch?.onVoid(event.key, writtenBy(event.input));
    this.#isBusy = false;
    workload.done++;
    workload.serial.answer(event, output);
    workload.onSerialAnswer(event);
    this.#note(event, () => `answered ${JSON.stringify(output)}`);
  }

  #fail(event: SerialEvent, outcome: string): void {
    this.#isBusy = false;
    this.#note(event, () => `failed ${outcome}`);
    if (event.input.kind === 'get' || outcome === 'not-applied') {
      event.isVoid = true;
      this.#context.workload.serialWatch?.onVoid(event.key, writtenBy(event.input));
    } else {
      this.#context.workload.unknown++;
      this.#restUntilMs = this.#context.world.nowMs + 200;
    }
  }

  #outputOf({ input }: SerialEvent, reply: BareReply): RegisterOutput {
    if (input.kind === 'get') return { kind: 'value', value: reply.absent ? undefined : reply.value };
    if (input.kind === 'set') return { kind: 'done' };
    const bytes = reply.cas?.actual ?? reply.change?.value;
    const text = bytes === undefined ? undefined : Buffer.from(bytes).toString();
    if (input.kind === 'swap') return { kind: 'value', value: text };
    if (input.kind === 'changeIf') return { kind: 'compared', applied: reply.change?.applied === true, actual: text };
    const applied = reply.cas?.applied === true;
    return { kind: 'compared', applied, actual: applied ? input.expected : text };
  }

  /** Returns the callback for a request. Calls `lost` instead of `done` if no reply can come any more. */
  #once(
    event: SerialEvent,
    connection: BareClient,
    done: (reply: BareReply) => void,
    lost: () => void = () => this.#fail(event, 'unknown'),
  ): (reply: BareReply) => void {
    const end = replyOrLoss(this.#context.world, connection, 3 * TIMEOUT_MS, (reply) => {
      if (reply === undefined) lost();
      else done(reply);
    });
    return (reply) => {
      // A late reply raises the counter too.
      this.#counter = Math.max(this.#counter, connection.counter);
      end(reply);
    };
  }

  #value(): string {
    return `${this.#name}/${++this.#values}`;
  }

  #note(event: SerialEvent, text: () => string): void {
    this.#context.journal.note(event.key, () => `${this.#name} ${event.begun}: ${text()}`);
  }

  /** The connection to a random node, if it is ready. */
  #anyConnection(random: SimRandom = this.#random): BareClient | undefined {
    const { cluster } = this.#context;
    const name = random.pick(cluster.names);
    // A half-open connection to a machine that stays off never closes, and would hold up this client for good.
    return cluster.isOffForGood(name) ? undefined : this.#connections.to(name);
  }
}

/** The equivalent request that uses the operation `change`, which returns the old value. */
function byChange(input: RegisterRequest): RegisterRequest {
  if (input.kind === 'set') return { kind: 'swap', value: input.value };
  return input.kind === 'cas' ? { ...input, kind: 'changeIf' } : input;
}

function opcodeOf(input: RegisterRequest): number {
  if (input.kind === 'changeIf' || input.kind === 'swap') return Opcode.change;
  if (input.kind === 'cas') return Opcode.cas;
  if (input.kind === 'get') return Opcode.get;
  return input.value === undefined ? Opcode.delete : Opcode.set;
}

function requestOf(
  { key, input, ttlMs }: SerialEvent,
  id: OperationId | undefined,
  isRepeated: boolean,
): SerialRequest {
  const bytes = (text: string | undefined): Uint8Array | undefined =>
    text === undefined ? undefined : Buffer.from(text);
  const isChange = opcodeOf(input) === Opcode.change;
  const value = isChange ? encodeKeyChange(changeOf(input, ttlMs)) : bytes(writtenBy(input));
  const expected = input.kind === 'cas' ? bytes(input.expected) : undefined;
  const isRetry = isRepeated && id !== undefined;
  return { ...NO_REQUEST, ttlMs, id, isRepeated: isRetry, expected, value, key: Buffer.from(key) };
}

function changeOf(input: RegisterRequest, ttlMs: number): KeyChange {
  const next = writtenBy(input);
  const compared = comparedBy(input);
  const expected = compared?.expected;
  const isAbsent = compared !== undefined && expected === undefined;
  return {
    condition:
      expected === undefined ? { kind: isAbsent ? 'absent' : 'none' } : { kind: 'value', value: Buffer.from(expected) },
    effect: next === undefined ? { kind: 'remove' } : { kind: 'put', value: Buffer.from(next) },
    expiry: ttlMs === 0 ? { kind: 'never' } : { kind: 'at', ms: 0, unlessSet: false },
    tells: 'before',
  };
}

function isAbsence(output: RegisterOutput): boolean {
  if (output.kind === 'value') return output.value === undefined;
  return output.kind === 'compared' && !output.applied && output.actual === undefined;
}

/** Whether the operation was a comparison that failed. */
function hasFailed({ output }: SerialEvent): boolean {
  return output?.kind === 'compared' && !output.applied;
}

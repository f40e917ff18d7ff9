import { consistencyName, consistencyOfRequest, operationName } from '../model/operation-table.js';
import type { Clock } from '../ports/clock.js';
import type { Counter, Histogram, Telemetry } from '../ports/telemetry.js';
import type { OperationLog } from '../requests/operation-log.js';
import { PerRequestReplyTarget, type Request } from '../requests/request.js';
import { type RequestId, Trace, traceLogFields } from '../requests/traces.js';

/** Slots per opcode in the arrays of metrics, one for each consistency level; a power of two. */
const METRIC_SLOTS_PER_OPCODE = 8;
const METRIC_SLOTS: number = 256 * METRIC_SLOTS_PER_OPCODE;
/** Time constant of the moving average of the request rate. */
const RATE_WINDOW_MS = 5000;

/**
 * Counts the operations of clients (`operations_total`), and times and traces a sample of them (`operation_seconds`). A
 * sampled operation gets a wrapper around its reply target, which notices the answer; the others cost nothing. Slow
 * sampled operations are logged with the time of each stage.
 */
export class OperationMetrics {
  readonly #clock: Clock;
  readonly #telemetry: Telemetry;
  readonly #log: OperationLog;
  readonly #counters: (Counter | undefined)[] = new Array(METRIC_SLOTS).fill(undefined);
  readonly #histograms: (Histogram | undefined)[] = new Array(METRIC_SLOTS).fill(undefined);
  /** Number of operations since the last one that was sampled for timing and tracing. */
  #operationsSinceLastSample = 0;
  #forcedNextTraceId: RequestId | undefined;
  #operationCount = 0;
  #operationCountAtLastRateUpdate = 0;
  #lastRateUpdateMs: number;
  #averageOperationsPerMs = 0;

  constructor(clock: Clock, telemetry: Telemetry, log: OperationLog) {
    this.#clock = clock;
    this.#telemetry = telemetry;
    this.#log = log;
    this.#lastRateUpdateMs = clock.monotonicMs();
  }

  /** Moving average of requests a second, each item of a batch counted. Other nodes see it as this node's load. */
  get perSecond(): number {
    const elapsedMs = this.#clock.monotonicMs() - this.#lastRateUpdateMs;
    if (elapsedMs > 0) {
      const count = this.#operationCount;
      const weight = 1 - Math.exp(-elapsedMs / RATE_WINDOW_MS);
      this.#averageOperationsPerMs +=
        weight * ((count - this.#operationCountAtLastRateUpdate) / elapsedMs - this.#averageOperationsPerMs);
      this.#operationCountAtLastRateUpdate = count;
      this.#lastRateUpdateMs += elapsedMs;
    }
    return Math.round(this.#averageOperationsPerMs * 1000);
  }

  /** Counts an operation; `level` is its consistency, or 0 if it has none. Hot path. */
  count(opcode: number, level: number): void {
    const slot = opcode * METRIC_SLOTS_PER_OPCODE + (level & (METRIC_SLOTS_PER_OPCODE - 1));
    const counter = this.#counters[slot];
    this.#operationCount++;
    if (counter === undefined) this.#registerAndIncrementCounter(opcode, level, slot);
    else counter.value++;
  }

  /** Whether the next operation is to be sampled. Hot path. */
  isSampleDue(): boolean {
    if (++this.#operationsSinceLastSample < this.#log.sampleEvery) return false;
    this.#operationsSinceLastSample = 0;
    return true;
  }

  /** Forces tracing of the next operation under `id`, the trace id given by the node that forwarded it. */
  traceNextOperationAs(id: RequestId): void {
    this.#operationsSinceLastSample = this.#log.sampleEvery;
    this.#forcedNextTraceId = id;
  }

  /**
   * Starts to time and trace a request. It uses the trace id of the node that forwarded the request, if any, and
   * otherwise `ownId()`. `path` describes the request's route in the log line, such as "forwarded".
   */
  sample(request: Request, path: string, ownId: () => RequestId): void {
    const id = this.#forcedNextTraceId ?? ownId();
    this.#forcedNextTraceId = undefined;
    const { opcode, consistency, keyValue } = request;
    const trace = new Trace(this.#clock, id, opcode, consistency, keyValue.hash);
    request.target = new PerRequestReplyTarget(request.target, request.returnsExpiry, trace, () =>
      this.#finishTrace(id, trace, path),
    );
  }

  #registerAndIncrementCounter(opcode: number, level: number, slot: number): void {
    const labels = { operation: operationName(opcode), consistency: consistencyName(level) ?? '' };
    const counter = this.#telemetry.counter('operations_total', 'Requests of clients; of a batch, each item.', labels);
    this.#counters[slot] = counter;
    counter.value++;
  }

  #finishTrace(id: RequestId, trace: Trace, path: string): void {
    const { opcode, selector, startedMs } = trace;
    trace.isOver = true;
    const tookMs = this.#clock.monotonicMs() - startedMs;
    const level = consistencyOfRequest(opcode, selector);
    this.#getOrCreateLatencyHistogram(opcode, level)?.observe(tookMs / 1000);
    this.#log.logOperation(() => ({ ...traceLogFields(id, trace), path, stages: trace.stages }), tookMs);
  }

  #getOrCreateLatencyHistogram(opcode: number, level: number): Histogram | undefined {
    const operation = operationName(opcode);
    const consistency = consistencyName(level);
    if (operation === undefined || consistency === undefined) return undefined;
    const slot = opcode * METRIC_SLOTS_PER_OPCODE + level;
    this.#histograms[slot] ??= this.#telemetry.histogram(
      'operation_seconds',
      'From the frame to the reply, of one in 64 (or log.sample) of the operations on keys and counters that this node took from clients.',
      { operation, consistency },
    );
    return this.#histograms[slot];
  }
}

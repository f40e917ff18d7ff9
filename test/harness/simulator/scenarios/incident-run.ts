import { errorText } from '../checks/broken-promise.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import type { SimRandom } from '../world/sim-random.js';
import type { RecordedLine } from '../world/sim-telemetry.js';

/** The most broken promises in a report. */
const BROKEN_MAX = 100;

/** What a run needs of a `SimWorld` or a `GossipWorld`. */
interface World {
  readonly nowMs: number;
  readonly random: SimRandom;
  traceHash(): string;
}

/** A scenario that stages incidents one after the other, and checks the outcome of each. */
export abstract class IncidentRun<W extends World> {
  readonly world: W;
  readonly random: SimRandom;
  protected readonly broken: string[] = [];
  /** How often each kind of incident happened. */
  protected readonly counted: Record<string, number> = {};
  readonly #lines: string[] = [];

  /** `label` selects the scenario's own random generator. */
  constructor(world: W, label: string) {
    this.world = world;
    this.random = world.random.fork(label);
  }

  /** Executes the run, and returns its report for `npm run sim`. */
  report({ seed, trace }: SimulateOptions, workload: string, incidents: number): RunReport {
    try {
      this.execute();
    } catch (error) {
      this.broken.push(errorText(error));
    }
    return {
      seed,
      workload,
      broken: this.broken.slice(0, BROKEN_MAX),
      trace: trace === undefined ? [] : this.#lines,
      virtualMs: this.world.nowMs,
      operations: incidents,
      done: incidents,
      unknown: 0,
      faultKinds: [],
      faults: this.counted,
      activity: {},
      hash: this.world.traceHash(),
    };
  }

  /** Adds a line to the trace. */
  note(text: string): void {
    this.#lines.push(`${this.world.nowMs.toFixed(1)} ${text}`);
  }

  /** Records a broken promise. */
  fail(text: string): void {
    this.note(`BROKEN: ${text}`);
    this.broken.push(text);
  }

  protected abstract execute(): void;

  /** Counts an incident, and notes it in the trace. */
  protected begin(kind: string, details = ''): void {
    this.counted[kind] = (this.counted[kind] ?? 0) + 1;
    this.note(`${kind} ${details}`);
  }

  /** Notes a line that a node has logged. */
  protected noteLine(name: string, { level, event, fields }: RecordedLine): void {
    if (level !== 'debug') this.note(`${name} logs ${event} ${JSON.stringify(fields)}`);
  }

  /** Ends the run after a broken promise, since later incidents would only repeat it. */
  protected stopIfBroken(): void {
    if (this.broken.length > 0) throw new Error('the run was stopped after its first failed incident');
  }
}

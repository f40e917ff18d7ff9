import { type Logger, pino, stdTimeFunctions } from 'pino';
import { escapeControlCharacters } from '../../model/control-characters.js';
import type { DatabaseOwners } from '../../model/database-names.js';
import type { LogFields, LogLevel, Telemetry } from '../../ports/telemetry.js';
import { BackgroundTimers } from '../process/system-time.js';
import { familyWithApplications, fieldsWithApplication } from './application-names.js';
import { LogOutput, prettyLine } from './log-output.js';
import { MetricRegistry } from './metric-registry.js';
import { EventLoopDelay, registerProcessMetrics } from './process-metrics.js';
import { RepeatedWarnings } from './repeated-warnings.js';

const STDERR = 2;

export interface JsonTelemetryOptions {
  /** The lowest level that is logged. Default `info`. */
  readonly level?: LogLevel;
  /** `json` (default): one JSON object a line. `pretty`: for people. */
  readonly format?: 'json' | 'pretty';
  /** Fields of every line, such as the name of the node. */
  readonly base?: LogFields;
  /** Gets the lines, newline included. Default: standard error. */
  readonly write?: (line: string) => void;
}

/**
 * Logs as JSON lines, each with `level`, `time`, `event` and the given fields; metrics in the Prometheus text format
 * under the prefix `memdb_`. A line may hold a client's text, so its control characters are escaped.
 */
export class JsonTelemetry extends MetricRegistry implements Telemetry {
  readonly eventLoopDelay: EventLoopDelay = new EventLoopDelay();
  /** Those that log lines and metrics name. */
  applications: () => DatabaseOwners = () => undefined;
  readonly #logger: Logger;
  readonly #output: LogOutput = new LogOutput(STDERR);
  readonly #warnings: RepeatedWarnings = new RepeatedWarnings(new BackgroundTimers(), (level, event, fields) =>
    this.#logger[level]({ event, ...fields }),
  );

  constructor(options: JsonTelemetryOptions = {}) {
    super();
    const output = options.write ?? ((line: string) => this.#output.write(line));
    const format = options.format === 'pretty' ? prettyLine : escapeControlCharacters;
    this.#logger = pino(
      {
        level: options.level ?? 'info',
        base: { ...options.base },
        messageKey: 'message',
        timestamp: stdTimeFunctions.isoTime,
        formatters: { level: (label) => ({ level: label }) },
      },
      { write: (line: string) => output(format(line)) },
    );
    registerProcessMetrics(this, this.eventLoopDelay);
  }

  log(level: LogLevel, event: string, given: LogFields = {}): void {
    const fields = fieldsWithApplication(given, this.applications());
    if (level === 'warn' || level === 'error') this.#warnings.log(level, event, fields);
    else this.#logger[level]({ event, ...fields });
  }

  /** Writes a log line from another process to this log, unchanged. */
  forwardLogLine(line: string): void {
    this.#output.write(`${line}\n`);
  }

  get isVerbose(): boolean {
    return this.#logger.isLevelEnabled('debug');
  }

  /** All metrics in the Prometheus text format. */
  async metricsText(): Promise<string> {
    // Imported on demand, so that a start does not wait for prom-client.
    const { prometheusText } = await import('./prometheus-text.js');
    return await prometheusText(
      [...this.families()].map((family) => familyWithApplications(family, this.applications())),
    );
  }

  /** Changes what is logged from now on. */
  setLevel(level: LogLevel): void {
    this.#logger.level = level;
  }

  /** Writes the queued lines, blocking for a second at most. Call before the process ends. */
  flush(): void {
    this.#warnings.writeCounts();
    this.#output.flush();
  }
}

import { write, writeSync } from 'node:fs';
import { escapeControlCharacters, escapeToSingleLine } from '../../model/control-characters.js';
import { systemErrorCode } from '../disk/disk-error.js';
import { blockFor } from '../process/system-time.js';

/** Limit on the lines queued for a slow reader or a full disk. Beyond it, new lines are dropped. */
const QUEUED_BYTES_MAX = 4 * 1024 * 1024;
/** Delay before a write is retried when the reader's buffer was full. */
const RETRY_MS = 100;
/** How long an exiting process waits for a stalled reader. */
const FLUSH_MS_MAX = 1000;
const FLUSH_RETRY_MS = 10;
/** Maximum number of log lines per write. It also bounds the lines lost if the process ends during a write. */
const LINES_PER_WRITE = 64;

/**
 * Queues log lines for a file descriptor. A full or dead disk, a closed terminal or a stalled reader neither stops the
 * process nor keeps it from ending. Lines that could not be written are retried with the next ones.
 */
export class LogOutput {
  readonly #descriptor: number;
  readonly #waiting: string[] = [];
  #waitingBytes = 0;
  /** The bytes of the current batch of log lines that have not been written yet. */
  #unwrittenBatch: Uint8Array = new Uint8Array(0);
  /** A write is scheduled, running, or waiting for a retry. */
  #hasWritePending = false;
  #isWriting = false;

  constructor(descriptor: number) {
    this.#descriptor = descriptor;
  }

  write(line: string): void {
    if (this.#waitingBytes + line.length > QUEUED_BYTES_MAX) return;
    this.#waiting.push(line);
    this.#waitingBytes += line.length;
    if (this.#hasWritePending) return;
    this.#hasWritePending = true;
    // Deferred, so that a `flush` in the same turn can still write the line synchronously.
    queueMicrotask(() => this.#writeNext());
  }

  /** Writes the queued lines synchronously, giving up on a stalled reader. Call before the process ends. */
  flush(): void {
    // A running write is finished by its thread, which an ending process waits for.
    if (this.#isWriting) this.#unwrittenBatch = new Uint8Array(0);
    for (let waitedMs = 0; this.#refillBatch() && waitedMs < FLUSH_MS_MAX;) {
      try {
        this.#unwrittenBatch = this.#unwrittenBatch.subarray(writeSync(this.#descriptor, this.#unwrittenBatch));
      } catch (error) {
        if (!isWouldBlockError(error)) return;
        blockFor(FLUSH_RETRY_MS);
        waitedMs += FLUSH_RETRY_MS;
      }
    }
  }

  #writeNext(): void {
    this.#hasWritePending = this.#refillBatch();
    if (!this.#hasWritePending) return;
    this.#isWriting = true;
    const piece = this.#unwrittenBatch;
    write(this.#descriptor, piece, (error, written) => {
      this.#isWriting = false;
      // If `#unwrittenBatch` has changed, `flush` ran meanwhile.
      if (this.#unwrittenBatch === piece && error === null) this.#unwrittenBatch = piece.subarray(written);
      if (error === null) this.#writeNext();
      else if (isWouldBlockError(error)) setTimeout(() => this.#writeNext(), RETRY_MS).unref();
      else this.#hasWritePending = false;
    });
  }

  /** Refills `#unwrittenBatch` from the queued lines if it is empty. Returns false if there is nothing to write. */
  #refillBatch(): boolean {
    if (this.#unwrittenBatch.length === 0 && this.#waiting.length > 0) {
      const lines = this.#waiting.splice(0, LINES_PER_WRITE).join('');
      this.#waitingBytes -= lines.length;
      this.#unwrittenBatch = Buffer.from(lines);
    }
    return this.#unwrittenBatch.length > 0;
  }
}

/** Whether the write failed only because the reader's buffer is full. */
function isWouldBlockError(error: unknown): boolean {
  return systemErrorCode(error) === 'EAGAIN';
}

/** Turns one JSON log line into one for people: time, level, event, sentence, then the other fields. */
export function prettyLine(json: string): string {
  let line: Record<string, unknown>;
  try {
    line = JSON.parse(json) as Record<string, unknown>;
  } catch {
    return escapeControlCharacters(json);
  }
  const { time, level, event, message, ...fields } = line;
  const parts = [typeof time === 'string' ? time : '-', String(level).toUpperCase().padEnd(5), String(event)];
  if (message !== undefined) parts.push(String(message));
  for (const [name, value] of Object.entries(fields)) {
    parts.push(`${name}=${typeof value === 'string' && !/[\s"=]/.test(value) ? value : JSON.stringify(value)}`);
  }
  return `${escapeToSingleLine(parts.join(' '))}\n`;
}

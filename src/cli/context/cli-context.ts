import type { connect } from '@memdb/client';
import type { Command } from 'commander';
import { escapeControlCharacters } from '../../model/control-characters.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { CliIo, ProcessContext } from '../../terminal/cli-io.js';
import type { Report } from './report.js';

/** The context passed to every command: I/O, output writer, connection function and exit code of this invocation. */
export interface CliContext extends ProcessContext {
  readonly report: Report;
  /** The `connect` function of the client library; tests substitute their own. */
  readonly connect: typeof connect;
  /** Runs another command line to its end, with its own `io` and `connect`. Never throws. */
  run(words: readonly string[], io: CliIo, connectWith: typeof connect): Promise<ExitCode>;
  /** Set by a command that reports a result but does not exit with 0, as for a missing key. Failures throw. */
  exitCode: ExitCode;
}

/** Adds one command to the program. */
export type RegisterCommand = (program: Command, context: CliContext) => void;

/**
 * Asks the user to confirm a step that cannot be undone, unless `yes` (`--yes`) is set. Throws `CliError` if the answer
 * is no, or if there is no terminal to ask on.
 */
export async function confirm(question: string, yes: boolean, { io, report }: CliContext): Promise<void> {
  if (yes) return;
  if (!io.inputIsTerminal || report.json) {
    throw new CliError(
      'not-confirmed',
      ExitCode.usage,
      'cannot ask for confirmation without a terminal or with --json: add --yes',
    );
  }
  io.writeError(escapeControlCharacters(`${question} [y/N] `));
  const answer = (await io.readLine()).trim().toLowerCase();
  if (answer !== 'y' && answer !== 'yes') throw new CliError('not-confirmed', ExitCode.failed, 'nothing was done');
}

const PROGRESS_INTERVAL_MS = 2000;

/**
 * Returns a function that prints progress messages of a long command to standard error, at most every two seconds and
 * never with `--json`.
 */
export function makeProgressPrinter({ io, report }: CliContext): (text: string) => void {
  let nextMs = io.nowMs() + PROGRESS_INTERVAL_MS;
  return (text) => {
    const nowMs = io.nowMs();
    if (report.json || nowMs < nextMs) return;
    nextMs = nowMs + PROGRESS_INTERVAL_MS;
    report.note(`memdb: ${text}`);
  };
}

import { Command, CommanderError } from 'commander';
import { ExitCode } from '../terminal/cli-error.js';
import type { CliIo } from '../terminal/cli-io.js';
import { describeFailure } from '../terminal/failure.js';
import type { CliContext, RegisterCommand } from './context/cli-context.js';
import { Report } from './context/report.js';
import { addFinePoints } from './fine-points.js';
import { overviewOf } from './overview.js';

export interface CliOptions {
  /** The words after `memdb`. */
  readonly arguments: readonly string[];
  readonly version: string;
  readonly io: CliIo;
  /** The commands to register for a command line. */
  readonly commandsFor: (words: readonly string[]) => Promise<readonly RegisterCommand[]>;
  readonly connect: CliContext['connect'];
}

/**
 * Runs one command line to its end and returns the exit code. Never throws: every failure is reported, as JSON on
 * standard output with `--json`, else as a sentence on standard error.
 */
export async function runCli(options: CliOptions): Promise<ExitCode> {
  const { io } = options;
  const json = wantsJson(options.arguments);
  const context: CliContext = {
    io,
    version: options.version,
    report: new Report(io, json),
    connect: options.connect,
    run: (words, io, connect) => runCli({ ...options, arguments: words, io, connect }),
    exitCode: ExitCode.done,
    connected: false,
    mayWrite: false,
    needsAdmin: false,
  };
  try {
    const program = buildProgram(options.version, await options.commandsFor(options.arguments), context);
    await program.parseAsync([...options.arguments], { from: 'user' });
    return context.exitCode;
  } catch (error) {
    if (error instanceof CommanderError && error.exitCode === 0) return ExitCode.done;
    const failure = describeFailure(error, context);
    context.report.failure(failure);
    return failure.exitCode;
  }
}

function buildProgram(version: string, commands: readonly RegisterCommand[], context: CliContext): Command {
  const { report } = context;
  const program = new Command('memdb')
    .description('a leaderless, durable key-value database')
    .version(version, '--version', 'print the version')
    .option('--json', 'print exactly one JSON document, errors included')
    .helpOption('--help', 'explain a command')
    .showHelpAfterError(false)
    .showSuggestionAfterError(true)
    .configureHelp({ showGlobalOptions: true, minWidthToWrap: 30 })
    .exitOverride()
    .configureOutput({
      // Help and version come through here; errors are reported once, by runCli.
      writeOut: (text) => report.result({ text }, text),
      writeErr: (text) => {
        if (!text.startsWith('error: ')) report.note(text);
      },
    });
  program.helpInformation = (): string => overviewOf(program, context.io.outputIsTerminal && !report.json);
  for (const register of commands) register(program, context);
  addFinePoints(program);
  return program;
}

/**
 * Whether the arguments contain `--json` before any `--`. Checked before parsing, so that parse errors are JSON too.
 */
function wantsJson(words: readonly string[]): boolean {
  const end = words.indexOf('--');
  return (end === -1 ? words : words.slice(0, end)).includes('--json');
}

import type { Command } from 'commander';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { CliIo } from '../../terminal/cli-io.js';
import { describeFailure } from '../../terminal/failure.js';
import { findCluster, URL_HELP } from '../cluster/connection.js';
import { type PlaceOptions, withPlace } from '../cluster/place.js';
import type { CliContext } from '../context/cli-context.js';
import { Report } from '../context/report.js';
import { SharedClients } from '../shell/shared-clients.js';
import { splitWords } from '../shell/split-words.js';
import { addKeyspaceOptions } from './database-option.js';

/** The commands that the shell accepts, each with the words that completion offers after it. */
const COMMANDS: Readonly<Record<string, readonly string[]>> = {
  get: [],
  set: [],
  delete: [],
  contains: [],
  cas: [],
  'quorum-get': [],
  counter: ['get', 'add', 'subtract'],
  keys: ['--prefix', '--limit', '--long'],
  space: ['list', 'size', 'indexes', 'query', 'expire', 'drop'],
  redis: [],
  databases: [],
  nodes: [],
  ring: [],
  status: [],
  explain: [],
  conflicts: [],
  usage: ['--prefix', '--database'],
  slow: [],
  connections: [],
};
/** These take neither `--app` nor `--database`. */
const CLUSTER_COMMANDS: readonly string[] = ['nodes', 'ring', 'status'];
/** These work in the space of the shell. */
const SPACE_COMMANDS: readonly string[] = ['get', 'set', 'delete', 'cas', 'contains', 'keys', 'redis'];
const BUILTIN_COMMANDS: readonly string[] = ['help', 'exit', 'quit'];
const HELP = `commands: ${Object.keys(COMMANDS).join(', ')}
COMMAND --help explains one; exit, quit or Ctrl-D ends the shell
`;

/** `memdb shell`: runs data commands line by line, over one connection. */
export function registerShell(program: Command, context: CliContext): void {
  addKeyspaceOptions(program.command('shell'))
    .description('take commands line by line, with history and completion, over one connection; input may be piped')
    .option('--url <url>', URL_HELP)
    .action(async (options: PlaceOptions) => {
      // Fails at once if no cluster is named.
      await findCluster(options.url, context.io);
      const clients = new SharedClients(context.connect);
      const io = shellIo(context.io, options.url);
      const { inputIsTerminal } = context.io;
      const place = [options.app, options.database, options.space].filter((part) => part !== undefined).join('/');
      try {
        // Fails at once if there is no such place.
        if (place !== '') await withPlace(context, options, async () => {});
        for await (const line of context.io.readLines(place === '' ? 'memdb> ' : `memdb ${place}> `, complete)) {
          const code = await runLine(line, options, context, io, clients);
          if (code === undefined) break;
          // With piped input, the shell exits with the code of the first line that failed.
          if (!inputIsTerminal && context.exitCode === ExitCode.done) context.exitCode = code;
        }
      } finally {
        await clients.close();
      }
    });
}

/** Runs one line typed into the shell. Returns its exit code, or undefined if the shell should exit. */
async function runLine(
  line: string,
  place: PlaceOptions,
  context: CliContext,
  io: CliIo,
  clients: SharedClients,
): Promise<ExitCode | undefined> {
  const { report, run } = context;
  try {
    const [word, ...rest] = splitWords(line);
    if (word === undefined) return ExitCode.done;
    // Users of Redis often write commands in capitals.
    const name = word.toLowerCase();
    if (name === 'exit' || name === 'quit') return undefined;
    if (name === 'help') {
      io.writeOutput(HELP);
      return ExitCode.done;
    }
    if (!Object.hasOwn(COMMANDS, name)) {
      throw new CliError('usage', ExitCode.usage, `the shell has no command "${word}"; help lists those it has`);
    }
    const words = inPlace(name, rest, place);
    return await run(report.json ? [name, '--json', ...words] : [name, ...words], io, clients.connect);
  } catch (error) {
    const failure = describeFailure(error, context);
    new Report(io, report.json).failure(failure);
    return failure.exitCode;
  }
}

/** Gives a command's words the place of the shell. They come first, so that the options of the line win. */
function inPlace(name: string, words: readonly string[], { app, database, space }: PlaceOptions): readonly string[] {
  if (CLUSTER_COMMANDS.includes(name)) return words;
  const ofApp = app === undefined ? [] : [`--app=${app}`];
  if (name === 'counter' || name === 'space') return words.length === 0 ? words : words.toSpliced(1, 0, ...ofApp);
  if (space !== undefined && SPACE_COMMANDS.includes(name)) return [...ofApp, `--space=${space}`, ...words];
  return [...ofApp, ...(database === undefined ? [] : [`--database=${database}`]), ...words];
}

/** The I/O for commands run in the shell. They cannot read standard input, because it carries the next commands. */
function shellIo(io: CliIo, url: string | undefined): CliIo {
  const environment = url === undefined ? io.environment : { ...io.environment, MEMDB_URL: url };
  const noInput = async (): Promise<never> => {
    throw new CliError('usage', ExitCode.usage, 'in the shell a value is a word or a file: --file F');
  };
  return {
    ...io,
    environment,
    isShell: true,
    inputIsTerminal: false,
    readLine: noInput,
    readInput: noInput,
  };
}

/** Returns the completions for the last word of a line, and that word. */
function complete(line: string): [string[], string] {
  const words = line.trimStart().split(/\s+/);
  const last = words.at(-1) ?? '';
  const [name = ''] = words;
  const wordsAfter = Object.hasOwn(COMMANDS, name) ? COMMANDS[name] : [];
  const known = words.length < 2 ? [...Object.keys(COMMANDS), ...BUILTIN_COMMANDS] : wordsAfter;
  return [known.filter((word) => word.startsWith(last)).map((word) => `${word} `), last];
}

import { constants } from 'node:os';
import { type Client, type Lock, MemDbError } from '@memdb/client';
import { breakLock } from '@memdb/client/tools';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { parseDurationMs } from '../../config/units.js';
import { runSupervised } from '../../platform/process/supervised-command.js';
import { CliError, ExitCode, messageOf } from '../../terminal/cli-error.js';
import { StopRequest } from '../../terminal/stop-request.js';
import { addDataOptions, type DataOptions, withClient } from '../cluster/connection.js';
import type { CliContext } from '../context/cli-context.js';
import { addMainStoreOptions } from './database-option.js';

interface LockOptions extends DataOptions {
  readonly lease: number;
  readonly wait?: number;
  readonly try?: boolean;
  readonly oncePer?: number;
  readonly break?: boolean;
}

/** Others take a lost lock over a fifth of its lease later. Its command is killed after half of that. */
const GRACE_SHARE = 0.1;
/** While the lock is held there is no hurry, so what an interrupted command leaves behind gets a lease, or this long. */
const ORPHAN_GRACE_MS_MIN = 10_000;

const DAY_MS = 86_400_000;

/** `memdb lock NAME -- COMMAND` and `memdb lock NAME --break`. */
export function registerLock(program: Command, context: CliContext): void {
  const command: Command = program
    .command('lock')
    .description('run a command under a lock, and end it if the lock is lost; exits with the code of the command')
    .usage('[options] <name> [-- <command...>]')
    .argument('<name>')
    .argument('[command...]', 'it finds the fencing token in MEMDB_LOCK_TOKEN')
    .addOption(
      new Option('--lease <time>', 'how long the lock outlasts this process')
        .argParser(parseTime)
        .default(10_000, '10s'),
    )
    .option('--wait <time>', 'exit with 3 if the lock is not free within this time (default: no limit)', parseTime)
    .addOption(new Option('--try', 'exit with 3 if another has the lock').conflicts('wait'))
    .option(
      '--once-per <time>',
      'for a job with this period: exit with 3 if any machine has started it in this one. Without --wait, it implies --try',
      parsePeriod,
    )
    .addOption(
      new Option('--break', 'run nothing, and take the lock from its holder, which may still be at work').conflicts([
        'lease',
        'wait',
        'try',
        'oncePer',
      ]),
    );
  addDataOptions(addMainStoreOptions(command, 'locks')).action(
    async (name: string, words: string[], options: LockOptions) => {
      if ((words.length === 0) !== (options.break === true))
        command.error('error: lock takes either a command after --, or --break');
      await withClient(context, options, async (client) => {
        if (options.break === true) return breakHolder(context, client, name);
        // The wait and the command each listen for signals. Without a listener between the two, Node would drop one.
        const listener = new StopRequest();
        await runUnderLock(context, client, name, words, options).finally(() => listener.close());
      });
    },
  );
}

async function breakHolder(context: CliContext, client: Client, name: string): Promise<void> {
  context.mayWrite = true;
  const [holder] = await breakLock(client, Buffer.from(name), 'holder');
  if (holder === undefined) throw new CliError('not-found', ExitCode.notFound, `nobody has the lock ${name}`);
  context.report.result(
    { lock: name, broken: holder.id },
    `broke the lock ${name}. If its holder lives, it learns that within ${Math.ceil(holder.leaseMs / 3000)} s\n`,
  );
}

async function runUnderLock(
  context: CliContext,
  client: Client,
  name: string,
  words: string[],
  options: LockOptions,
): Promise<void> {
  const lock = await acquire(client, name, options);
  if (options.oncePer !== undefined && !(await client.claimPeriod(name, options.oncePer)))
    throw new CliError(
      'period-taken',
      ExitCode.notFound,
      `the job ${name} has run in this period; the command was not started`,
    );
  if (!lock.isHeld()) throw lostError(lock, 'the command was not started');
  const exitCode = await runSupervised(words, {
    environment: { ...context.io.environment, MEMDB_LOCK_TOKEN: `${lock.token}` },
    divertsOutput: context.report.json,
    stop: lock.signal,
    graceMs: options.lease * GRACE_SHARE,
    orphanGraceMs: Math.max(options.lease, ORPHAN_GRACE_MS_MIN),
  });
  if (!lock.isHeld()) throw lostError(lock, 'the command was ended, and may not have finished');
  context.report.result({ lock: name, token: lock.token, exitCode }, '');
  context.exitCode = exitCode as ExitCode;
}

/** Closing the client releases the lock, or leaves its line. */
async function acquire(client: Client, name: string, options: LockOptions): Promise<Lock> {
  const stop = new StopRequest();
  const stopper = new AbortController();
  void stop.requested.then((cause) => stopper.abort(cause));
  const lockOptions = { leaseMs: options.lease, timeoutMs: options.wait, signal: stopper.signal };
  const taken = new CliError(
    'lock-taken',
    ExitCode.notFound,
    `another has the lock ${name}; the command was not started`,
  );
  try {
    const tries = options.try === true || (options.oncePer !== undefined && options.wait === undefined);
    const lock = await (tries ? client.tryLock(name, lockOptions) : client.lock(name, lockOptions));
    if (lock === undefined) throw taken;
    return lock;
  } catch (error) {
    if (stopper.signal.aborted) {
      const exitCode = 128 + constants.signals[stopper.signal.reason as NodeJS.Signals];
      throw new CliError('interrupted', exitCode as ExitCode, 'interrupted; the command was not started');
    }
    if (options.wait === undefined || !(error instanceof MemDbError) || error.code !== 'timeout') throw error;
    // The cause is the failure of a request, so the cluster is at fault.
    throw error.cause ?? taken;
  } finally {
    stop.close();
  }
}

function lostError({ signal }: Lock, consequence: string): CliError {
  return new CliError('lock-lost', ExitCode.failed, `${consequence}. ${messageOf(signal.reason)}`);
}

function parsePeriod(text: string): number {
  const milliseconds = parseDurationMs(text);
  if (milliseconds === undefined || milliseconds < 1000 || milliseconds > 366 * DAY_MS)
    throw new InvalidArgumentError('Give a time with its unit, from 1s to 366d, such as 15m or 1d.');
  return milliseconds;
}

function parseTime(text: string): number {
  const milliseconds = parseDurationMs(text);
  if (milliseconds === undefined || milliseconds < 100 || milliseconds > 7 * DAY_MS)
    throw new InvalidArgumentError('Give a time with its unit, from 100ms to a week, such as 10s or 5m.');
  return milliseconds;
}

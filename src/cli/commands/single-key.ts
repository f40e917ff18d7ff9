import { lifetimeFor } from '@memdb/protocol';
import { type Command, InvalidArgumentError } from 'commander';
import { parseDurationMs } from '../../config/units.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { CliIo } from '../../terminal/cli-io.js';
import { valueFields } from '../../terminal/value-text.js';
import { addDataOptions, callOptions } from '../cluster/connection.js';
import { noteKeyElsewhere } from '../cluster/other-places.js';
import { type PlaceOptions, withPlace } from '../cluster/place.js';
import { readingAdvice, readKey } from '../cluster/read-value.js';
import type { CliContext } from '../context/cli-context.js';
import { collectionFields, collectionText } from './collection-text.js';
import { addKeyspaceOptions } from './database-option.js';

/** `memdb get KEY`: prints the raw value. A newline is added only on a terminal and in the shell. */
export function registerGet(program: Command, context: CliContext): void {
  const command = program
    .command('get')
    .description('print the value of a key, or the beginning of a collection or a space')
    .argument('<key>');
  addDataOptions(addKeyspaceOptions(command), { consistency: 'quorum' }).action(
    async (key: string, options: PlaceOptions) => {
      await withPlace(context, options, async (place) => {
        const { io, report } = context;
        const held = await readKey(place, key, callOptions(options));
        if ('elements' in held) {
          report.result(
            { key, found: true, ...collectionFields(held) },
            collectionText(held, readingAdvice(place, key, held)),
          );
          return;
        }
        const { bytes: value, expiresAt } = held;
        if (value === undefined) {
          context.exitCode = ExitCode.notFound;
          if (!report.json) report.note(`memdb: there is no value for ${JSON.stringify(key)}`);
          report.result({ key, found: false, ...(await noteKeyElsewhere(context, place, key)) }, '');
          return;
        }
        const isForPerson = io.outputIsTerminal || io.isShell === true;
        const document = { key, found: true, bytes: value.length, ...valueFields(value, expiresAt) };
        report.result(document, isForPerson ? Buffer.concat([value, Buffer.from('\n')]) : value);
        if (expiresAt === undefined || !isForPerson || report.json) return;
        report.note(`memdb: this value expires at ${expiresAt.toISOString()}`);
      });
    },
  );
}

/** `memdb contains KEY`: prints true or false; the exit code says the same (0 or 3). */
export function registerContains(program: Command, context: CliContext): void {
  const command = program.command('contains').description('say whether a key has a value').argument('<key>');
  addDataOptions(addKeyspaceOptions(command), { consistency: 'quorum' }).action(
    async (key: string, options: PlaceOptions) => {
      await withPlace(context, options, async (place) => {
        const found = await place.calls.contains(key, callOptions(options));
        if (!found) context.exitCode = ExitCode.notFound;
        context.report.result(
          { key, found, ...(!found && (await noteKeyElsewhere(context, place, key))) },
          `${found}\n`,
        );
      });
    },
  );
}

interface CasOptions extends PlaceOptions {
  readonly absent?: boolean;
}

/** `memdb cas KEY EXPECTED NEXT`: exits with 3 if the key has another value, with 5 if the outcome is unknown. */
export function registerCas(program: Command, context: CliContext): void {
  const command = program
    .command('cas')
    .description('set a key to a value if it has another one now (with --absent: if it has none)')
    .argument('<key>')
    .argument('<values...>', 'EXPECTED NEXT, or NEXT alone with --absent')
    .option('--absent', 'the key must not exist');
  addDataOptions(addKeyspaceOptions(command)).action(
    async (key: string, values: readonly string[], options: CasOptions) => {
      const wanted = options.absent === true ? 1 : 2;
      if (values.length !== wanted)
        command.error(`error: cas takes KEY ${wanted === 1 ? 'NEXT with --absent' : 'EXPECTED NEXT'}`);
      const expected = options.absent === true ? undefined : values[0];
      context.mayWrite = true;
      await withPlace(context, options, async (place) => {
        const next = values[wanted - 1];
        const { applied, actual, stamp } = await place.calls.compareAndSet(
          key,
          { expected, next },
          callOptions(options),
        );
        if (!applied) context.exitCode = ExitCode.notFound;
        const held = actual === undefined ? 'it has no value' : `it holds ${JSON.stringify(actual)}`;
        const wasAbsent = (applied ? expected : actual) === undefined;
        const elsewhere = wasAbsent && (await noteKeyElsewhere(context, place, key, { isWrite: true }));
        const document = { key, applied, actual: actual ?? null, stamp: { ...stamp }, ...elsewhere };
        context.report.result(document, applied ? 'applied\n' : `not applied: ${held}\n`);
      });
    },
  );
}

interface SetOptions extends PlaceOptions {
  readonly file?: string;
  /** The value of `--ttl`, in milliseconds. */
  readonly ttl?: number;
}

/** `memdb set KEY VALUE`, `memdb set KEY -` (standard input), `memdb set KEY --file FILE`. */
export function registerSet(program: Command, context: CliContext): void {
  const command = program
    .command('set')
    .description('store a value')
    .argument('<key>')
    .argument('[value]', 'the value; - reads standard input')
    .option('--file <path>', 'store the bytes of a file')
    .option('--ttl <time>', 'the value is absent after this time: 500ms, 10s, 5m, 2h, 7d', parseTtl);
  addDataOptions(addKeyspaceOptions(command), { consistency: 'quorum' }).action(
    async (key: string, argument: string | undefined, options: SetOptions) => {
      const value = await readValue(argument, options.file, context.io);
      const bytes = typeof value === 'string' ? Buffer.byteLength(value) : value.length;
      context.mayWrite = true;
      await withPlace(context, options, async (place) => {
        const lifetime = options.ttl === undefined ? undefined : lifetimeFor(options.ttl, context.io.nowMs());
        await place.calls.set(key, value, { ...callOptions(options), ...lifetime });
        const elsewhere = await noteKeyElsewhere(context, place, key, { isWrite: true });
        context.report.result({ key, stored: true, bytes, ttlMs: options.ttl, ...elsewhere }, 'stored\n');
      });
    },
  );
}

/** Parses `--ttl` ("10s", "2h", "7d") into milliseconds. A unit is required, so that a bare number is not misread. */
export function parseTtl(text: string): number {
  const milliseconds = parseDurationMs(text);
  if (milliseconds === undefined || milliseconds < 1) {
    throw new InvalidArgumentError('Give a time from 1ms up with its unit, such as 500ms, 10s, 2h or 7d.');
  }
  return milliseconds;
}

/** Limit on a value read from input. No cluster accepts a longer one: `limits.max_value` is at most 64 MiB. */
const valueBytesMax = 64 * 2 ** 20;

/**
 * The value of a write: the argument, standard input for `-`, or a file; bytes are taken as they are.
 *
 * @throws CliError (usage) unless exactly one source is given.
 */
async function readValue(
  argument: string | undefined,
  file: string | undefined,
  io: CliIo,
): Promise<string | Uint8Array> {
  if (argument !== undefined && file !== undefined) {
    throw new CliError('usage', ExitCode.usage, 'give the value either as an argument or with --file, not both');
  }
  if (file !== undefined) return io.readFile(file);
  if (argument === undefined) {
    throw new CliError('usage', ExitCode.usage, 'give a value, - to read standard input, or --file FILE');
  }
  return argument === '-' ? await io.readInput(valueBytesMax) : argument;
}

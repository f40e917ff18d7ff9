import { type Client, MemDbError } from '@memdb/client';
import type { Command } from 'commander';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { showValue } from '../../terminal/value-text.js';
import { addDataOptions, callOptions, type DataOptions, withClient } from '../cluster/connection.js';
import type { CliContext } from '../context/cli-context.js';
import type { Entry } from '../exchange/entry.js';
import { entryToJson } from '../exchange/json-lines.js';
import { addressIn, atomicDatabaseOfRoot, type KeyAddress } from '../exchange/key-address.js';
import { CollectionError } from '../exchange/key-commands.js';
import type { OpenedCollection } from '../exchange/read-collection.js';
import { readKey, readString } from '../exchange/read-key.js';
import { scanDatabase } from '../exchange/scan-database.js';
import { counterValue } from '../exchange/set-counter.js';
import { databaseOption } from './database-option.js';

interface ExportOptions extends DataOptions {
  readonly prefix?: string;
  readonly database?: number;
  readonly counter?: readonly string[];
}

/** After printing this many lines, the export waits for standard output to drain. */
const LINES_BETWEEN_DRAINS = 100;
/** Request timeout of an export. It is longer than the client's default, because each read queues behind others. */
const TIMEOUT_MS = 10_000;
/** Maximum number of concurrent reads. An export starts with fewer, while the size of values is unknown. */
const READS_IN_FLIGHT = 32;
const INITIAL_READS_IN_FLIGHT = 4;
const IN_FLIGHT_BYTES_MAX: number = 32 * 1024 * 1024;

/** `memdb export > FILE`: prints a line of JSON for each key and counter, or several for a large collection, in the format of `memdb import`. */
export function registerExport(program: Command, context: CliContext): void {
  const command = program
    .command('export')
    .description(
      'print keys and counters with their values as JSON Lines, for `memdb import`; to a file: memdb export > keys.jsonl',
    )
    .option('--prefix <text>', 'only keys and counters that begin so')
    .addOption(databaseOption('only the keys of this Redis database, and no counters'))
    .option('--counter <name...>', 'export only these counters, regardless of --prefix');
  addDataOptions(command).action(async (options: ExportOptions) => {
    const { io, report } = context;
    await withClient(context, options, async (client) => {
      report.beginList('entries');
      let count = 0;
      let complete = true;
      const onUnreadable: OnUnreadable = (kind, name, reason) => {
        report.note(`memdb: ${kind} ${showValue(name)}: ${reason}`);
        context.exitCode = ExitCode.failed;
        complete = false;
      };
      for await (const entry of entriesOf(runReadsInOrder(entryReads(client, options, onUnreadable)), onUnreadable)) {
        const document = entryToJson(entry);
        report.listItem(document, `${JSON.stringify(document)}\n`);
        if (++count % LINES_BETWEEN_DRAINS === 0 || entry.kind === 'collection') await io.outputDrained();
      }
      report.endList({ count, complete });
    });
  });
}

type ReadResult = Entry | OpenedCollection | undefined;
type ReadEntry = () => Promise<ReadResult>;
type OnUnreadable = (kind: 'key' | 'counter', name: Uint8Array, reason: string) => void;

/** Yields what was read, and reads the rest of each large collection. */
async function* entriesOf(
  results: AsyncIterable<ReadResult>,
  onUnreadable: OnUnreadable,
): AsyncGenerator<Entry, void, undefined> {
  for await (const result of results) {
    if (result?.kind === 'opened') {
      try {
        yield* result.parts;
      } catch (error) {
        reportUnreadableKey(result.key, error, onUnreadable);
      }
    } else if (result !== undefined) yield result;
  }
}

/** Rethrows an error that concerns more than this key. */
function reportUnreadableKey(key: Uint8Array, error: unknown, onUnreadable: OnUnreadable): undefined {
  if (!(error instanceof CollectionError)) throw error;
  onUnreadable('key', key, error.message);
}

/** Yields one read function per key and counter to export. It returns undefined if its key was deleted meanwhile. */
async function* entryReads(
  client: Client,
  options: ExportOptions,
  onUnreadable: OnUnreadable,
): AsyncGenerator<ReadEntry, void, undefined> {
  const { prefix = '', database } = options;
  const call = { timeoutMs: TIMEOUT_MS, ...callOptions(options) };
  for (const text of options.counter ?? []) {
    const name = Buffer.from(text);
    yield async () => ({ kind: 'counter', name, value: await counterValue(client, name, call.timeoutMs) });
  }
  for await (const address of keysToExport(client, database, prefix, call.timeoutMs)) {
    yield () =>
      readKey(client, address, call.timeoutMs).catch((error) => reportUnreadableKey(address.key, error, onUnreadable));
  }
  if (options.counter === undefined && database === undefined)
    yield* counterReads(client, prefix, call.timeoutMs, onUnreadable);
}

/** The keys of one database, or of all. The keys of an atomic database stand in the place of its root key. */
async function* keysToExport(
  client: Client,
  database: number | undefined,
  prefix: string,
  timeoutMs: number,
): AsyncGenerator<KeyAddress, void, undefined> {
  if (database !== undefined) {
    for await (const name of scanDatabase(client, database, prefix, timeoutMs)) yield addressIn(database, name);
    return;
  }
  for await (const key of client.keysBytes({ timeoutMs, prefix })) {
    const atomic = atomicDatabaseOfRoot(key);
    if (atomic === undefined || (await readString(client, key, timeoutMs)) !== 'collection') yield { key };
    else yield* keysToExport(client, atomic, '', timeoutMs);
  }
}

/** Yields one read function per counter. It returns undefined for a counter at 0, which equals an unused one. */
async function* counterReads(
  client: Client,
  prefix: string,
  timeoutMs: number,
  onUnreadable: OnUnreadable,
): AsyncGenerator<ReadEntry, void, undefined> {
  try {
    for await (const name of client.countersBytes({ timeoutMs, prefix })) {
      yield async () => {
        try {
          const value = await counterValue(client, name, timeoutMs);
          return value === 0n ? undefined : { kind: 'counter', name, value };
        } catch (error) {
          if (!(error instanceof MemDbError) || error.code !== 'counter-overflow') throw error;
          onUnreadable('counter', name, error.message);
          return undefined;
        }
      };
    }
  } catch (error) {
    if (!(error instanceof MemDbError) || error.code !== 'not-supported') throw error;
    const message = `only keys were exported (--counter exports the counters that you name): ${error.message}`;
    // Yielded as a read, so that the keys still being read are printed before the failure.
    yield () => Promise.reject(new CliError('not-supported', ExitCode.failed, message, error));
  }
}

/**
 * Runs reads concurrently and yields their results in order. Concurrency is limited so that the values in flight fit
 * into `IN_FLIGHT_BYTES_MAX`, assuming that each is as long as the longest so far.
 */
async function* runReadsInOrder(work: AsyncIterable<ReadEntry>): AsyncGenerator<ReadResult, void, undefined> {
  const inFlight: Promise<ReadResult>[] = [];
  let longest: number | undefined;
  for await (const begin of work) {
    const result = begin();
    // It is awaited later. Until then, a failure must not count as an unhandled rejection.
    result.catch(() => {});
    inFlight.push(result);
    while (inFlight.length >= readConcurrency(longest)) {
      const entry = await inFlight.shift();
      if (entry?.kind === 'key') longest = Math.max(longest ?? 1, entry.value.length);
      if (entry?.kind === 'opened') longest = Math.max(longest ?? 1, entry.bytes);
      yield entry;
    }
  }
  for (const result of inFlight) yield await result;
}

function readConcurrency(longest: number | undefined): number {
  return longest === undefined
    ? INITIAL_READS_IN_FLIGHT
    : Math.max(1, Math.min(READS_IN_FLIGHT, IN_FLIGHT_BYTES_MAX / longest));
}

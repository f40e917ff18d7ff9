import {
  type ChangesBatch,
  type CollectionEvent,
  jsonOfChanges,
  jsonOfEvent,
  type MemDbError,
  type Space,
  type WatchEvent,
} from '@memdb/client';
import type { Command } from 'commander';
import { StopRequest } from '../../terminal/stop-request.js';
import { showValue } from '../../terminal/value-text.js';
import { addDataOptions } from '../cluster/connection.js';
import { noteKeysElsewhere } from '../cluster/other-places.js';
import { type Place, type PlaceOptions, withPlace } from '../cluster/place.js';
import type { CliContext } from '../context/cli-context.js';
import { addKeyspaceOptions } from './database-option.js';

interface WatchOptions extends PlaceOptions {
  readonly prefix?: string;
  readonly from?: string;
  readonly counters?: boolean;
  readonly collections?: boolean;
  readonly changes?: boolean;
}

/** `memdb watch`: a line for each event, until Ctrl-C. */
export function registerWatch(program: Command, context: CliContext): void {
  const command = program
    .command('watch')
    .description('print the existing keys, and then each change, until Ctrl-C; with --json a line of JSON for each')
    .option('--prefix <text>', 'only keys that begin so')
    .option('--from <token>', 'resume after the event with this token; "now" skips the existing keys')
    .option('--changes', 'with --space: batches of cleared ranges and puts, which resume from any token without a gap')
    .option('--counters', 'counters in the place of keys')
    .option(
      '--collections',
      'with --json: a written collection is a put with its type, and not of the kind collection',
    );
  addDataOptions(addKeyspaceOptions(command), { timeout: 'none' }).action(async (options: WatchOptions) => {
    const { report, io } = context;
    if (options.counters && options.database !== undefined)
      command.error('error: counters belong to no database, so leave out --database');
    if (options.counters && options.space !== undefined) command.error('error: a space has no counters');
    if (options.changes && options.space === undefined) command.error('error: --changes needs --space');
    await withPlace(context, options, async (place) => {
      const { client } = place;
      const feed = options.changes ? changesOf(context, place, options) : eventsOf(context, place, options);
      const first = feed.token();
      const stop = new StopRequest();
      void stop.requested.then(feed.end);
      // A watch waits for ever for nodes that are away. Nodes that refuse its key will go on refusing.
      let refusal: MemDbError | undefined;
      const onError = (error: MemDbError): void => {
        if (error.code !== 'authentication-failed' || client.stats.connections > 0) return;
        refusal = error;
        stop.request();
      };
      client.on('error', onError);
      try {
        await feed.print(() => Promise.race([io.outputDrained(), stop.requested]));
        if (refusal !== undefined) throw refusal;
      } finally {
        client.off('error', onError);
        stop.close();
        if (feed.token() !== first)
          report.note(`memdb: the same command goes on from here with --from ${feed.token()}`);
      }
    });
  });
}

interface Feed {
  /** Prints until the feed is ended. It awaits `drained` after each batch. */
  print(drained: () => Promise<unknown>): Promise<void>;
  end(): unknown;
  token(): string | undefined;
}

function eventsOf(context: CliContext, place: Place, options: WatchOptions): Feed {
  const [{ report }, { prefix, from, counters, timeout: timeoutMs }] = [context, options];
  // A program that reads the JSON may expect a value in every put.
  const collections = options.collections === true || !report.json;
  const watch = place.calls.watch({ prefix, from, counters, collections, timeoutMs });
  const print: Feed['print'] = async (drained) => {
    let isEmpty = from === undefined && !counters;
    for await (const events of watch.batches()) {
      for (const event of events) report.line(jsonOfEvent(event), formatWatchEvent(event));
      isEmpty &&= events.every(({ key }) => key === undefined);
      if (isEmpty && events.some(({ kind }) => kind === 'synced')) await noteKeysElsewhere(context, place, prefix);
      await drained();
    }
  };
  return { print, end: () => watch.return(), token: () => watch.token };
}

function changesOf({ report }: CliContext, { calls }: Place, { prefix, from, timeout }: WatchOptions): Feed {
  let since = from;
  const changes = (calls as Space).changes({ prefix, since, live: true, timeoutMs: timeout });
  const print: Feed['print'] = async (drained) => {
    for await (const batch of changes) {
      report.line(jsonOfChanges(batch), formatChanges(batch));
      since = batch.token;
      await drained();
    }
  };
  return { print, end: () => changes.return(), token: () => since };
}

function formatChanges({ cleared, puts, token, isWhole }: ChangesBatch): string {
  const bound = (word: string, name: Uint8Array | undefined): string =>
    name ? ` ${word} ${showValue(name, Number.POSITIVE_INFINITY)}` : '';
  return [
    ...cleared.map(
      ({ afterBytes, beforeBytes }) => `clear${bound('after', afterBytes)}${bound('before', beforeBytes)}`,
    ),
    ...puts.map((put) => formatWatchEvent({ ...put, kind: 'put' })),
    ...(isWhole ? [`whole ${token}`] : []),
  ].join('\n');
}

function formatWatchEvent({
  kind,
  keyBytes,
  bytes,
  collection,
  expiresAt,
}: Pick<WatchEvent | CollectionEvent, 'kind' | 'keyBytes' | 'bytes' | 'collection' | 'expiresAt'>): string {
  const shown = [keyBytes, bytes].flatMap((part) =>
    part === undefined ? [] : showValue(part, Number.POSITIVE_INFINITY),
  );
  const end = expiresAt === undefined ? [] : [kind === 'delete' ? 'expired' : 'expires', expiresAt.toISOString()];
  return [kind, ...shown, ...(collection === undefined ? [] : [`(${collection})`]), ...end].join(' ');
}

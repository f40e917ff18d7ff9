/**
 * Shows two programs that live on a watch, in a running development cluster: a cache without a time to live, and a table in a file
 * that goes on where it stopped.
 *
 *     npm start                                          # in one terminal
 *     node examples/watch.ts                             # in another
 *
 * Options: --data DIR (default .memdb).
 */
import { EventEmitter, once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { type Client, connect } from '@memdb/client';
import { Cache } from './cache.ts';
import { explainFailures, RunningCluster } from './running-cluster.ts';
import { keepTable } from './table-file.ts';

explainFailures('watch', 'usage: node examples/watch.ts [--data DIR]\n');
const { values } = parseArgs({ options: { data: { type: 'string', default: '.memdb' } } });
const { clientUrl } = new RunningCluster('watch', values.data);
const options = { timeoutMs: 10_000, connectTimeoutMs: 10_000 };
const [writer, reader] = [await connect(clientUrl, options), await connect(clientUrl, options)];
const directory = mkdtempSync(join(tmpdir(), 'memdb-table-'));
try {
  await showCache(writer, reader);
  await showTable(writer, reader, join(directory, 'prices.json'));
} finally {
  rmSync(directory, { recursive: true });
  await Promise.all([writer.close(), reader.close()]);
}

async function showCache(writer: Client, reader: Client): Promise<void> {
  const cache = new Cache(reader, 'example:color');
  const heard = new EventEmitter();
  const stopper = new AbortController();
  const following = cache.follow(stopper.signal, ({ kind, value }) => heard.emit(value ?? kind));
  await once(heard, 'synced');
  for (const color of ['red', 'green']) {
    await Promise.all([once(heard, color), writer.set('example:color', color)]);
    const before = cache.misses;
    const read = await Promise.all(Array.from({ length: 1000 }, () => cache.get('example:color')));
    console.log(`cache: 1000 reads say ${[...new Set(read)]}; ${cache.misses - before} of them went to the cluster`);
  }
  stopper.abort();
  await following;
}

async function showTable(writer: Client, reader: Client, file: string): Promise<void> {
  const prefix = 'example:price:';
  /** Runs the program until its file has these rows. */
  const runUntil = async (expected: string): Promise<void> => {
    const stopper = new AbortController();
    await keepTable(reader, file, {
      prefix,
      signal: stopper.signal,
      onSaved: ({ rows }) => {
        const prices = Object.entries(rows).map(([key, { value }]) => `${key.slice(prefix.length)} ${value}`);
        if (prices.sort().join(', ') === expected) stopper.abort();
      },
    });
    console.log(`table: the file has ${expected}`);
  };
  await Promise.all([writer.set(`${prefix}tea`, '3'), writer.set(`${prefix}cake`, '4')]);
  await runUntil('cake 4, tea 3');
  console.log('table: while its program is away, cake goes and tea gets dearer');
  await Promise.all([writer.set(`${prefix}tea`, '5'), writer.delete(`${prefix}cake`)]);
  await runUntil('tea 5');
}

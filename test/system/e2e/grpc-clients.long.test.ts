import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { Code, createClient, type Interceptor, type Transport } from '@connectrpc/connect';
import { createConnectTransport, createGrpcTransport, createGrpcWebTransport } from '@connectrpc/connect-node';
import {
  FailureSchema,
  KeyValue,
  WatchResponse_Kind as Kind,
} from '@memdb/clustermanager/parts/grpc/generated/memdb_pb.js';
import test, { type ExecutionContext } from 'ava';
import type { ClusterFile } from '../../../src/cli/cluster/cluster-file.js';
import { startDev } from './dev-process.js';
import { freePorts } from './free-ports.js';
import { blocksOf, runPageCommands } from './manual-page.js';
import { repository, temporaryDirectory } from './memdb-process.js';

const run = promisify(execFile);

interface Served {
  readonly directory: string;
  readonly http: NonNullable<ClusterFile['http']>;
  readonly grpc: NonNullable<ClusterFile['grpc']>;
  /** The variables that the gRPC page of the manual uses. */
  readonly environment: NodeJS.ProcessEnv;
}

/** A cluster of one node, with a manager, and memdb.proto beside it. */
async function serve(t: ExecutionContext): Promise<Served> {
  const directory = temporaryDirectory(t);
  const { http, grpc } = (await startDev(t, directory, { words: ['--nodes', '1'] })).cluster();
  if (http === undefined || grpc === undefined) throw new Error('the cluster serves no data over gRPC');
  mkdirSync(join(directory, 'proto'));
  copyFileSync(join(repository, 'protocol/memdb.proto'), join(directory, 'proto/memdb.proto'));
  const environment = { ...process.env, GRPC: grpc.address, AUTH: `Bearer ${grpc.token}` };
  return { directory, http, grpc, environment };
}

/** The folder with grpcurl, which is installed if it is not on the PATH; undefined if unavailable. */
async function grpcurlFolder(t: ExecutionContext): Promise<string | undefined> {
  try {
    await run('grpcurl', ['-version']);
    return '';
  } catch {
    const folder = temporaryDirectory(t);
    const words = ['create', '--quiet', '--yes', '--prefix', folder, '--channel', 'conda-forge', 'grpcurl'];
    return run('micromamba', words).then(
      () => join(folder, 'bin'),
      () => undefined,
    );
  }
}

test('grpcurl: every command in the gRPC manual works as documented', async (t) => {
  const folder = await grpcurlFolder(t);
  if (folder === undefined) {
    t.log('skipped: there is no grpcurl, and conda-forge does not give it');
    t.pass();
    return;
  }
  const { directory } = await serve(t);
  await runPageCommands(t, ['grpc.md'], directory, {
    ...process.env,
    PATH: `${process.env.PATH}${delimiter}${folder}`,
  });
});

test('@grpc/grpc-js: the example in the gRPC manual runs', async (t) => {
  const { directory, environment } = await serve(t);
  symlinkSync(join(repository, 'node_modules'), join(directory, 'node_modules'));
  const [program = ''] = blocksOf('grpc.md', 'js');
  writeFileSync(join(directory, 'program.mjs'), program);
  const { stdout } = await run(process.execPath, ['program.mjs'], { cwd: directory, env: environment });
  t.is(stdout, '1\n');
});

test('memdb dev warns and runs without gRPC if the port is taken', async (t) => {
  const port = await freePorts(t, 1);
  const other = createServer().listen(port + 401, '127.0.0.1');
  t.teardown(() => other.close());
  await once(other, 'listening');
  const dev = await startDev(t, temporaryDirectory(t), { port, words: ['--nodes', '1'] });
  await dev.program.printed(new RegExp(`clients of gRPC cannot connect: port ${port + 401} is in use`));
  const { grpc, http } = dev.cluster();
  t.is(grpc, undefined);
  t.true((await fetch(`${http?.url}/health`)).ok);
});

test('@connectrpc/connect: every call works in each protocol and HTTP version', async (t) => {
  const { http, grpc } = await serve(t);
  const authorize: Interceptor = (next) => (request) => {
    request.header.set('Authorization', `Bearer ${grpc.token}`);
    return next(request);
  };
  const interceptors = [authorize];
  const http2 = { baseUrl: `http://${grpc.address}`, httpVersion: '2', interceptors } as const;
  const http1 = { baseUrl: http.url, httpVersion: '1.1', interceptors } as const;
  await useAll(t, createGrpcTransport(http2), 'grpc:');
  await useAll(t, createConnectTransport(http2), 'connect2:');
  await useAll(t, createConnectTransport({ ...http1, useBinaryFormat: false }), 'connect1:');
  await useAll(t, createGrpcWebTransport(http1), 'web:');
});

async function useAll(t: ExecutionContext, transport: Transport, prefix: string): Promise<void> {
  const db = createClient(KeyValue, transport);
  const keyOf = (name: string): Uint8Array => new Uint8Array(Buffer.from(prefix + name));
  const [a, b, count] = [keyOf('a'), keyOf('b'), keyOf('count')];
  const long = new Uint8Array(randomBytes(3_000_000));
  await db.set({ key: a, value: long });
  const { value, stamp } = await db.get({ key: a });
  t.true(Buffer.from(long).equals(value ?? new Uint8Array()));
  t.is((await db.get({ key: b })).value, undefined);

  const next = new Uint8Array([0, 255]);
  const ifStamp = { case: 'ifStamp', value: stamp ?? { node: 0 } } as const;
  const change = { key: a, condition: ifStamp, effect: { case: 'set', value: next } } as const;
  const [first, second] = [await db.change(change), await db.change(change)];
  t.deepEqual([first.applied, first.before?.length, second.applied, second.before], [true, long.length, false, next]);
  t.deepEqual([(await db.add({ key: count })).sum, (await db.add({ key: count, amount: -5n })).sum], [1n, -4n]);

  const entries = [{ key: b, value: next, ttl: { seconds: 60n } }, { key: new Uint8Array() }];
  const { results: stored } = await db.setMany({ entries, returnPartialSuccess: true });
  t.deepEqual(
    stored.map(({ failure }) => failure?.code),
    [undefined, 'key-empty'],
  );
  const { results: found } = await db.getMany({
    keys: [b, keyOf('nothing'), new Uint8Array()],
    returnPartialSuccess: true,
  });
  const [there, absent, refused] = found.map(({ result }) => result);
  t.deepEqual(there?.case === 'found' ? there.value.value : undefined, next);
  t.true(there?.case === 'found' && there.value.expiresAt !== undefined);
  t.true(absent?.case === 'found' && absent.value.value === undefined);
  t.is(refused?.case === 'failure' ? refused.value.code : undefined, 'key-empty');

  const { keys, cursor } = await db.scan({ prefix: new Uint8Array(Buffer.from(prefix)) });
  t.deepEqual(
    [keys.map((key) => Buffer.from(key).toString()).sort(), cursor],
    [['a', 'b', 'count'].map((name) => prefix + name), ''],
  );
  const stopper = new AbortController();
  const watch = (from: string) => db.watch({ prefix: b, from }, { signal: stopper.signal })[Symbol.asyncIterator]();
  const listing = watch('');
  const received = [await listing.next(), await listing.next(), await listing.next()].map((next) => next.value);
  t.deepEqual(
    received.map(({ kind }) => kind),
    [Kind.GAP, Kind.PUT, Kind.SYNCED],
  );
  t.deepEqual([received[1].key, received[1].value, received[1].expiresAt === undefined], [b, next, false]);
  await db.delete({ key: b });
  t.is((await db.get({ key: b })).value, undefined);
  for (const events of [listing, watch(received[2].token)]) {
    let event = (await events.next()).value;
    while (event.kind === Kind.PUT || event.kind === Kind.PROGRESS) event = (await events.next()).value;
    t.deepEqual([event.kind, event.key], [Kind.DELETE, b]);
  }
  t.is((await t.throwsAsync<Error & { code: Code }>(watch('no token').next()))?.code, Code.InvalidArgument);
  const space = Buffer.from(`${prefix}space`);
  await db.set({ space, key: a, value: next });
  const [whole, ...none] = await Array.fromAsync(db.changes({ space }));
  t.like(
    [whole, none.length],
    [{ isWhole: true, cleared: [{ after: undefined }], puts: [{ key: a, value: next }] }, 0],
  );
  const live = db
    .changes({ space, since: whole.token, live: true }, { signal: stopper.signal })
    [Symbol.asyncIterator]();
  t.like((await live.next()).value, { isWhole: true, puts: [] });
  await db.dropSpace({ name: space });
  t.is((await live.next()).value.cleared.length, 1);
  stopper.abort();
  const error = await t.throwsAsync<
    Error & { code: Code; findDetails: (of: typeof FailureSchema) => { code: string }[] }
  >(db.add({ key: a }));
  t.deepEqual([error?.code, error?.findDetails(FailureSchema)[0]?.code], [Code.FailedPrecondition, 'no-number']);
}

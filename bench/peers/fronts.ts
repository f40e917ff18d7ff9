import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Children, freePort } from '../children.js';
import type { Child } from '../servers/child.js';
import { commandFor, type MemdbPeer } from './memdb.js';
import type { Peer } from './peer.js';

const BARE_HTTP_FILE = join(import.meta.dirname, '../generators/bare-http-process.js');

/** The URLs at which a store takes HTTP and gRPC, and the process that serves those if the store itself does not. */
export interface Front {
  readonly http?: string;
  readonly grpc?: string;
  readonly child?: Child;
}

export async function startManager(
  children: Children,
  { ports, keysFile }: MemdbPeer,
  checkout?: string,
): Promise<Front> {
  const token = randomBytes(32).toString('hex');
  const tokenFile = join(children.makeDirectory('manager'), 'token');
  writeFileSync(tokenFile, token, { mode: 0o600 });
  const [http, grpc] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];
  const settings = {
    'auth.keys_file': keysFile,
    'cluster.seeds': ports.map((port) => `127.0.0.1:${port}`).join(),
    'manager.listen': http,
    'manager.grpc_listen': grpc,
    'manager.data_token_file': tokenFile,
  };
  const words = Object.entries(settings).flatMap(([name, value]) => ['--set', `${name}=${value}`]);
  const child = children.start('manager', commandFor(undefined, checkout)[0], ['manager', ...words]);
  await child.untilReady(async () => (await pageAt(`http://${http}/health`)) !== undefined);
  return { http: `http://${token}@${http}`, grpc: `http://${token}@${grpc}/memdb.v1.KeyValue/Set`, child };
}

export async function startBareHttp(children: Children, valkeyUrl: string): Promise<Front> {
  const port = await freePort();
  const child = children.start('bare-http', process.execPath, [BARE_HTTP_FILE, `${port}`, valkeyUrl]);
  await child.untilReady(async () => (await pageAt(`http://127.0.0.1:${port}/v1/kv/none`)) !== undefined);
  return { http: `http://127.0.0.1:${port}`, child };
}

/** The leader, which needs the fewest messages. */
export async function frontOfEtcd({ ports }: Peer): Promise<Front> {
  for (const port of ports)
    if (/^etcd_server_is_leader 1/m.test(`${await pageAt(`http://127.0.0.1:${port}/metrics`)}`))
      return { grpc: `http://127.0.0.1:${port}/etcdserverpb.KV/Put` };
  throw new Error('etcd has no leader');
}

async function pageAt(url: string): Promise<string | undefined> {
  const response = await fetch(url, { headers: { connection: 'close' } }).catch(() => undefined);
  return response?.ok === true ? await response.text() : undefined;
}

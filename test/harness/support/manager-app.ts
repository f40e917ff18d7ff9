import './unexpected-errors.js';
import { setMaxListeners } from 'node:events';
import type { Client } from '@memdb/client';
import { createApp } from '@memdb/clustermanager/parts/api/app.js';
import { SILENCE_MS_MAX } from '@memdb/clustermanager/parts/api/data/event-streams.js';
import { RefusedLogins } from '@memdb/clustermanager/parts/auth/refused-logins.js';
import { Sessions } from '@memdb/clustermanager/parts/auth/sessions.js';
import { Tokens, tokenSourcesOf } from '@memdb/clustermanager/parts/auth/tokens.js';
import type { NodeView } from '@memdb/clustermanager/parts/cluster/node-view.js';
import { Rates } from '@memdb/clustermanager/parts/cluster/rates.js';
import type { ManagerContext } from '@memdb/clustermanager/parts/context.js';
import { type DataContext, dataContextOf } from '@memdb/clustermanager/parts/data/data-context.js';
import { KeyedAdds } from '@memdb/clustermanager/parts/data/keyed-adds.js';
import { AuditLog } from '@memdb/clustermanager/parts/events/audit-log.js';
import { EventLog } from '@memdb/clustermanager/parts/events/event-log.js';
import type { LogFields, ManagerOptions } from '@memdb/clustermanager/parts/options.js';
import { StaticFiles } from '@memdb/clustermanager/parts/platform/static-files.js';
import type { World } from '@memdb/clustermanager/parts/platform/world.js';
import { IdempotentAnswers } from '@memdb/clustermanager/parts/requests/idempotency.js';
import type { LocalCommands } from '../../../src/redis/commands/core/command-context.js';
import { HttpCommands } from '../../../src/remote-redis/http-commands.js';
import { localCommands } from '../../redis/support/local-commands.js';

/** Longest value of the tests. */
export const VALUE_BYTES_MAX: number = 1024 * 1024;
export const TOKEN = 'a-token-that-the-tests-have-configured';
/** A token that grants access to data only. */
export const DATA_TOKEN = 'a-token-for-data-that-the-tests-have-configured';
const ADMIN_SECRET = new Uint8Array(32).fill(7);
const CLIENT_SECRET = new Uint8Array(32).fill(8);

export interface ManagerAppOptions {
  readonly corsOrigins?: readonly string[];
  /** Default: `TOKEN`. */
  readonly token?: string;
  /** Whether the manager has a client key. Default: true. */
  readonly hasClientKey?: boolean;
  /** Default: no script may run. */
  readonly scripts?: LocalCommands;
}

export interface ManagerApp {
  /** The context that the routes receive. */
  readonly context: ManagerContext;
  /** The context of the data API, over HTTP and gRPC. */
  readonly data: DataContext;
  /** Begins the manager's shutdown. */
  stop(): void;
  /** Sends a request to the app, without a network. */
  send(request: Request, environment?: object): Promise<Response>;
  /** Calls the management API with the token and a JSON body. */
  call(method: string, path: string, body?: object, headers?: Record<string, string>): Promise<Response>;
  /** Calls the data API with the data token, a path from the root and a raw body. */
  ask(method: string, path: string, body?: string, headers?: Record<string, string>): Promise<Response>;
  readonly adminKey: string;
  readonly clientKey: string;
  /** The fields of the `audit` log events. */
  readonly audit: readonly LogFields[];
  /** Monotonic milliseconds of the app. */
  nowMs: number;
}

/** Builds the REST API of a manager, backed by a stub database client and views of nodes 1 to 3. */
export function managerApp(
  client: object,
  { corsOrigins = [], token = TOKEN, hasClientKey = true, scripts = localCommands() }: ManagerAppOptions = {},
): ManagerApp {
  const audit: LogFields[] = [];
  const clock = { nowMs: 0 };
  const options: ManagerOptions = {
    clusterName: 'test',
    version: '1.2.3',
    seeds: [],
    adminKeys: [{ id: 'ops', secret: ADMIN_SECRET }],
    clientKeys: hasClientKey ? [{ id: 'app', secret: CLIENT_SECRET }] : [],
    listen: { host: '127.0.0.1', port: 0 },
    grpcListen: undefined,
    token,
    dataToken: DATA_TOKEN,
    valueBytesMax: VALUE_BYTES_MAX,
    commands: (db, keyCount, database) =>
      new HttpCommands(db, { nowMs: () => world.wallMs(), local: scripts, keyCount, database }),
    sessionMs: 60_000,
    corsOrigins,
    tls: undefined,
    nodeTls: undefined,
    telemetry: {
      log: (_level, event, fields = {}) => void (event === 'audit' && audit.push(fields)),
      counter: () => ({ value: 0 }),
      gauge: () => {},
      metricsText: async () => '',
    },
  };
  const world = {
    wallMs: () => 1_800_000_000_000 + clock.nowMs,
    monotonicMs: () => clock.nowMs,
    after: (delayMs: number, callback: () => void) => {
      // An idle stream of events would get its comment at once, and for ever.
      if (delayMs === SILENCE_MS_MAX) return () => {};
      clock.nowMs += delayMs;
      setImmediate(callback);
      return () => {};
    },
    nonce: () => '0123456789abcdef',
  };
  const nodes = [1, 2, 3].map(nodeView);
  const watcher = {
    nodes,
    node: (name: string) => nodes.find(({ number, id }) => String(number) === name || id === name),
    topology: undefined,
    rates: new Rates(),
    refresh: async () => {},
  };
  const link = { open: client as Client, client: client as Client, lastError: 'none', hasKey: true };
  const records = recordsInMemory();
  const stop = new AbortController();
  setMaxListeners(0, stop.signal);
  const events = new EventLog('run', () => world.wallMs());
  const tokens = new Tokens(tokenSourcesOf(options));
  const context = {
    ...{ options, world, events, watcher, link, tokens },
    inspector: link,
    data: hasClientKey ? link : { hasKey: false },
    keyLinks: {
      hasKeys: hasClientKey,
      key: (id: string) => options.clientKeys.find((key) => key.id === id),
      linkOf: () => link,
    },
    readiness: { reason: () => 'no node has answered yet' },
    stopping: stop.signal,
    sessions: new Sessions({ tokens, db: async () => records, world: world as World, onEnded: () => {} }),
    audit: new AuditLog(options.telemetry, events),
    refusedLogins: new RefusedLogins(() => clock.nowMs),
    idempotent: new IdempotentAnswers(() => clock.nowMs),
    keyedAdds: new KeyedAdds(() => records, world as World),
  } as unknown as ManagerContext;
  const data = dataContextOf(context);
  const app = createApp(context, data, new StaticFiles('/nonexistent'));
  const send = async (request: Request, environment?: object): Promise<Response> =>
    await app.fetch(request, environment);
  return {
    context,
    data,
    stop: () => stop.abort(),
    send,
    call: (method, path, body, headers = {}) => {
      const all = { Authorization: `Bearer ${token}`, ...headers };
      const init = { method, headers: body === undefined ? all : { ...all, 'Content-Type': 'application/json' } };
      const url = `http://manager/api/v1${path}`;
      return send(new Request(url, body === undefined ? init : { ...init, body: JSON.stringify(body) }));
    },
    ask: (method, path, body, headers = {}) => {
      const length = body === undefined ? {} : { 'Content-Length': `${Buffer.byteLength(body)}` };
      const all = { Authorization: `Bearer ${DATA_TOKEN}`, ...length, ...headers };
      const init = body === undefined ? { method, headers: all } : { method, headers: all, body };
      return send(new Request(`http://manager${path}`, init));
    },
    adminKey: Buffer.from(ADMIN_SECRET).toString('base64url'),
    clientKey: Buffer.from(CLIENT_SECRET).toString('base64url'),
    audit,
    get nowMs() {
      return clock.nowMs;
    },
    set nowMs(value) {
      clock.nowMs = value;
    },
  };
}

/** As much of a client as the records of idempotency keys and logouts need. */
function recordsInMemory(): Client {
  const texts = new Map<string, string | undefined>();
  const stamp = { counter: 1, node: 1 };
  const client = {
    compareAndSet: async (key: Uint8Array, { expected, next }: { expected?: string; next?: string }) => {
      const actual = texts.get(`${key}`);
      if (actual === expected) texts.set(`${key}`, next);
      return { applied: actual === expected, actual, stamp };
    },
    set: async (key: Uint8Array, text: string) => void texts.set(`${key}`, text),
    getVersion: async (key: Uint8Array) => {
      const text = texts.get(`${key}`);
      return { bytes: text === undefined ? text : Buffer.from(text), stamp };
    },
  };
  return client as unknown as Client;
}

function nodeView(number: number): NodeView {
  return {
    number,
    id: `a1000000-0000-4000-8000-00000000000${number}`,
    ...{ address: 'h:1', http: '', zone: '', host: 'h', weight: 1, standing: 'member', state: 'up' },
    ...{
      sinceMs: 0,
      isSinceKnown: true,
      reason: undefined,
      status: undefined,
      metrics: undefined,
      heardAtMs: undefined,
      unheardBy: [],
    },
  };
}

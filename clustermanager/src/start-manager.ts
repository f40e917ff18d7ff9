import { setMaxListeners } from 'node:events';
import type { Address, Client } from '@memdb/client';
import type { WireApplication } from '@memdb/protocol';
import { createAnswer } from './api/app.js';
import { RefusedLogins } from './auth/refused-logins.js';
import { Sessions } from './auth/sessions.js';
import { Tokens, tokenSourcesOf } from './auth/tokens.js';
import { newestApplications } from './cluster/applications.js';
import { ClusterLink } from './cluster/cluster-link.js';
import { isServing } from './cluster/health.js';
import { KeyLinks, unrestricted } from './cluster/key-links.js';
import { Readiness } from './cluster/readiness.js';
import { Watcher } from './cluster/watcher.js';
import { fullLink } from './context.js';
import { type DataContext, dataContextOf } from './data/data-context.js';
import { KeyedAdds } from './data/keyed-adds.js';
import { AuditLog } from './events/audit-log.js';
import { EventLog } from './events/event-log.js';
import { logUnexpectedErrors, reportUnexpected } from './events/unexpected-errors.js';
import { createCalls } from './grpc/calls.js';
import { createUnaryCalls } from './grpc/unary-calls.js';
import { SESSION_READ_TIMEOUT_MS } from './limits.js';
import { LiveFeed } from './live/live-feed.js';
import type { ManagerAccess, ManagerOptions } from './options.js';
import { GrpcListener } from './platform/grpc-listener.js';
import { HttpListener } from './platform/http-listener.js';
import { StaticFiles } from './platform/static-files.js';
import { realWorld, type World } from './platform/world.js';
import { IdempotentAnswers } from './requests/idempotency.js';

/** A running manager. */
export interface Manager {
  /** The address on which the manager serves HTTP. */
  readonly address: Address;
  /** The address on which the manager serves gRPC; undefined if gRPC is off. */
  readonly grpcAddress: Address | undefined;
  /** Resolves when `/health` answers 200 for the first time. */
  readonly connected: Promise<void>;
  /** Replaces the certificate. Throws, and keeps the old one, if the new one does not match its key. */
  setTls(tls: { readonly cert: string; readonly key: string }): void;
  /** Replaces the access keys and static tokens. Ends the watches and live feeds that used a removed one. */
  setAccess(access: ManagerAccess): void;
  /** Shuts the manager down: answers the requests already accepted, ends watches and live feeds, and disconnects. */
  close(): Promise<void>;
}

/**
 * Starts a cluster manager: REST API, gRPC, live feed and dashboard. Resolves once it listens, even if the cluster is
 * unreachable. A manager has no files, so any number of them may run, and stop at any time.
 *
 * @example const manager = await startManager(options); … await manager.close();
 */
export async function startManager(options: ManagerOptions, world: World = realWorld()): Promise<Manager> {
  const events = new EventLog(world.nonce(), () => world.wallMs());
  const { seeds, nodeTls, adminKeys, clientKeys } = options;
  const onConnected = (client: Client): void => {
    client.on('node', (event) => watcher.onConnection(event));
    client.on('topology', () => void watcher.poll());
    void watcher.poll();
  };
  const link = new ClusterLink({ seeds, nodeTls, role: 'admin', keys: adminKeys, onConnected }, world);
  const inspector = new ClusterLink({ seeds, nodeTls, role: 'admin', keys: adminKeys }, world);
  const data = new ClusterLink(
    { seeds, nodeTls, role: 'client', keys: unrestricted(clientKeys), onConnected: () => noteReadiness() },
    world,
  );
  const keyLinks = new KeyLinks(options, world);
  const { promise: connected, resolve: onReady } = Promise.withResolvers<void>();
  const noteReadiness = (): void => {
    if (readiness.reason() === undefined) onReady();
  };
  const checkWatches = (): void => {
    for (const check of dataContext.watchChecks) check();
  };
  let applications: readonly WireApplication[] = [];
  const onPoll = (): void => {
    const all = newestApplications(watcher.nodes)?.all ?? applications;
    if (JSON.stringify(all) !== JSON.stringify(applications)) options.applications?.onChange(all);
    applications = all;
    feed.tick();
    checkWatches();
    noteReadiness();
    sessions.tick().catch(reportUnexpected);
  };
  const watcher: Watcher = new Watcher({ link, world, events, onPoll });
  const readiness = new Readiness({ watcher, link, data, world });
  const tokens = new Tokens(tokenSourcesOf(options));
  const onEnded = (): void => {
    feed.dropUnauthorized();
    checkWatches();
  };
  const sessions = new Sessions({ tokens, db: () => link.opened(SESSION_READ_TIMEOUT_MS), world, onEnded });
  const stop = new AbortController();
  // Every gRPC call in flight adds a listener.
  setMaxListeners(0, stop.signal);
  const context = {
    ...{ options, world, tokens, sessions, link, inspector, data, keyLinks, watcher, readiness, events },
    stopping: stop.signal,
    audit: new AuditLog(options.telemetry, events),
    refusedLogins: new RefusedLogins(() => world.monotonicMs()),
    idempotent: new IdempotentAnswers(() => world.monotonicMs()),
    keyedAdds: new KeyedAdds(() => fullLink({ data, link }).open, world),
  };
  const feed = new LiveFeed(context);
  const dataContext = dataContextOf(context);
  const answer = createAnswer(context, dataContext, StaticFiles.dashboard());
  registerGauges(options, watcher, feed);
  const listener = new HttpListener({
    tls: options.tls,
    answer,
    onUpgrade: (request, socket, head) => feed.onUpgrade(request, socket, head),
    onUnexpectedError: reportUnexpected,
  });
  const grpc = await startGrpc(options, dataContext);
  const address = await listener.listen(options.listen).catch(async (error: unknown) => {
    await grpc?.close();
    throw error;
  });
  const stopLogging = logUnexpectedErrors(options.telemetry);
  link.start();
  inspector.start();
  data.start();
  watcher.start();
  return {
    address,
    grpcAddress: grpc?.address,
    connected,
    setTls: (tls) => {
      listener.setTls(tls);
      grpc?.setTls(tls);
    },
    setAccess: (access) => {
      tokens.replace(tokenSourcesOf(access));
      feed.tick();
      checkWatches();
      link.setKeys(access.adminKeys);
      inspector.setKeys(access.adminKeys);
      data.setKeys(unrestricted(access.clientKeys));
      keyLinks.setKeys(access.clientKeys);
    },
    close: async () => {
      stop.abort();
      checkWatches();
      feed.close();
      await Promise.all([listener.close(), grpc?.close()]);
      watcher.stop();
      await Promise.all([link.close(), inspector.close(), data.close(), keyLinks.close()]);
      stopLogging();
    },
  };
}

async function startGrpc({ grpcListen, tls }: ManagerOptions, context: DataContext): Promise<GrpcListener | undefined> {
  if (grpcListen === undefined) return undefined;
  const [calls, unaryCalls] = [createCalls(context), createUnaryCalls(context)];
  const listener = new GrpcListener({ tls, calls, unaryCalls, onUnexpectedError: reportUnexpected });
  await listener.listen(grpcListen);
  return listener;
}

function registerGauges({ telemetry }: ManagerOptions, watcher: Watcher, feed: LiveFeed): void {
  telemetry.gauge('manager_nodes', 'Nodes that the topology names.', () => watcher.nodes.length);
  telemetry.gauge('manager_nodes_serving', 'Nodes that answer the manager and serve.', () => {
    return watcher.nodes.filter(isServing).length;
  });
  telemetry.gauge('manager_viewers', 'Open connections to the live feed.', () => feed.viewers);
}

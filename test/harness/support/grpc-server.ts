import { reportUnexpected } from '@memdb/clustermanager/parts/events/unexpected-errors.js';
import { createCalls } from '@memdb/clustermanager/parts/grpc/calls.js';
import { createUnaryCalls } from '@memdb/clustermanager/parts/grpc/unary-calls.js';
import { GrpcListener } from '@memdb/clustermanager/parts/platform/grpc-listener.js';
import { type ManagerApp, managerApp } from './manager-app.js';
import type { Pair } from './tls-pair.js';

interface Teardown {
  teardown(callback: () => unknown): void;
}

/** A gRPC endpoint backed by a stub database client. */
export interface GrpcServer {
  readonly app: ManagerApp;
  readonly listener: GrpcListener;
  readonly port: number;
}

/** Starts a gRPC endpoint, with TLS if `tls` is given. It stops when the test ends. */
export async function grpcServer(t: Teardown, client: object, tls?: Pair): Promise<GrpcServer> {
  const app = managerApp(client);
  const [calls, unaryCalls] = [createCalls(app.data), createUnaryCalls(app.data)];
  const listener = new GrpcListener({ tls, calls, unaryCalls, onUnexpectedError: reportUnexpected });
  await listener.listen({ host: '127.0.0.1', port: 0 });
  t.teardown(() => listener.close());
  return { app, listener, port: listener.address?.port ?? 0 };
}

import { createCalls } from '@memdb/clustermanager/parts/grpc/calls.js';
import { GrpcListener } from '@memdb/clustermanager/parts/platform/grpc-listener.js';
import { type ManagerApp, managerApp } from './manager-app.js';
import type { Pair } from './tls-pair.js';

interface Teardown {
  teardown(callback: () => unknown): void;
}

/** The endpoint for clients of gRPC, in front of a client that the test writes. */
export interface GrpcServer {
  readonly app: ManagerApp;
  readonly listener: GrpcListener;
  readonly port: number;
}

/** Starts one, with TLS when there is a `tls`; it ends with the test. */
export async function grpcServer(t: Teardown, client: object, tls?: Pair): Promise<GrpcServer> {
  const app = managerApp(client);
  const listener = new GrpcListener({ tls, calls: createCalls(app.data) });
  await listener.listen({ host: '127.0.0.1', port: 0 });
  t.teardown(() => listener.close());
  return { app, listener, port: listener.address?.port ?? 0 };
}

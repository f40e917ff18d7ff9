import { Code, ConnectError, type ServiceImpl } from '@connectrpc/connect';
import type { ManagerContext } from '../context.js';
import { POLL_MS } from '../limits.js';
import { type Health, HealthCheckResponse_ServingStatus as Status } from './generated/grpc/health/v1/health_pb.js';
import { KeyValue } from './generated/memdb_pb.js';

/** The service names that health checks accept. The empty name means the server as a whole. */
const SERVICES: readonly string[] = ['', KeyValue.typeName];

/** The standard gRPC health service. It reports serving while `/readyz` answers 200. */
export function healthService({
  readiness,
  world,
}: Pick<ManagerContext, 'readiness' | 'world'>): ServiceImpl<typeof Health> {
  const statusOf = (service: string): Status => {
    if (!SERVICES.includes(service)) return Status.SERVICE_UNKNOWN;
    return readiness.reason() === undefined ? Status.SERVING : Status.NOT_SERVING;
  };
  return {
    check: ({ service }) => {
      const status = statusOf(service);
      if (status !== Status.SERVICE_UNKNOWN) return { status };
      throw new ConnectError(`There is no service ${service}; the data is ${KeyValue.typeName}.`, Code.NotFound);
    },
    list: () => ({ statuses: Object.fromEntries(SERVICES.map((service) => [service, { status: statusOf(service) }])) }),
    watch: async function* ({ service }, { signal }) {
      let last: Status | undefined;
      while (!signal.aborted) {
        const status = statusOf(service);
        if (status !== last) yield { status };
        last = status;
        await new Promise<void>((resolve) => {
          const stop = world.after(POLL_MS, () => {
            signal.removeEventListener('abort', end);
            resolve();
          });
          const end = (): void => {
            stop();
            resolve();
          };
          signal.addEventListener('abort', end, { once: true });
        });
      }
    },
  };
}

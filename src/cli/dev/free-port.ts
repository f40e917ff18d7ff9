import { TcpTransport } from '../../platform/network/tcp-transport.js';
import type { Address } from '../../ports/transport.js';
import type { DevManagerPlan, DevNodePlan } from './dev-plan.js';

/** Drops the Redis endpoint from a node's plan if its port is in use or is `managerPort`. */
export async function withFreeRedisPort(plan: DevNodePlan, managerPort?: number): Promise<DevNodePlan> {
  const { redis } = plan;
  const isFree = redis !== undefined && redis.port !== managerPort && (await canListen(redis));
  return isFree ? plan : { ...plan, redis: undefined };
}

/** Drops the gRPC endpoint from the manager's plan if its port is in use or is planned for a node. */
export async function withFreeGrpcPort(plan: DevManagerPlan, nodes: readonly DevNodePlan[]): Promise<DevManagerPlan> {
  const { grpc } = plan;
  const taken = nodes.flatMap(({ address, http, redis }) => [address.port, http.port, redis?.port]);
  const isFree = grpc !== undefined && !taken.includes(grpc.port) && (await canListen(grpc));
  return isFree ? plan : { ...plan, grpc: undefined };
}

function canListen(address: Address): Promise<boolean> {
  return new Promise((resolve) => {
    const listener = new TcpTransport().listen(
      address,
      (connection) => {
        connection.destroy();
        return { onData: () => {}, onClose: () => {} };
      },
      (error) => {
        listener.close();
        resolve(error === undefined);
      },
    );
  });
}

import { TcpTransport } from '../../platform/network/tcp-transport.js';
import type { Address } from '../../ports/transport.js';
import type { DevManagerPlan, DevNodePlan } from './dev-plan.js';

/** Drops the Redis ports from a node's plan that are in use or are the manager's. */
export async function withFreeRedisPort(plan: DevNodePlan, managerPort?: number): Promise<DevNodePlan> {
  const isFree = async (address: Address | undefined): Promise<boolean> =>
    address !== undefined && address.port !== managerPort && (await canListen(address));
  if (!(await isFree(plan.redis))) return { ...plan, redis: undefined, sentinel: undefined, cluster: undefined };
  const ifFree = async (address: Address | undefined): Promise<Address | undefined> => {
    const isGrpcPort = managerPort !== undefined && address?.port === managerPort + 1;
    return !isGrpcPort && (await isFree(address)) ? address : undefined;
  };
  return { ...plan, sentinel: await ifFree(plan.sentinel), cluster: await ifFree(plan.cluster) };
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

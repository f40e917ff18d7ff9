import { ATOMIC_DATABASE } from '../../provisioning/redis-url.js';
import type { CliIo } from '../../terminal/cli-io.js';
import { shellWord } from '../../terminal/text-table.js';
import { type ClusterFile, defaultDataDirectory } from '../cluster/cluster-file.js';
import { clusterPortOf, type DevNodePlan, portMax, redisPortOf, sentinelPortOf } from './dev-plan.js';

/** The command to show in advice for running this program. Without `--no-install`, npx may fetch an unrelated package. */
export function commandName(io: CliIo): string {
  const isLocal = io.environment.npm_execpath !== undefined || io.isDirectory('node_modules/@memdb');
  return isLocal ? 'npx --no-install memdb' : 'memdb';
}

/** The `--data` option for a suggested `memdb dev` command; empty for the default directory. */
export function dataOption(directory: string): string {
  return directory === defaultDataDirectory ? '' : ` --data ${shellWord(directory)}`;
}

/** Printed once the development cluster serves: what runs, and what to type next. */
export function clusterReadyMessage(cluster: ClusterFile, directory: string, memdb: string): string {
  // Departed nodes stay in the file without an id. They were reported when they ended.
  const members = cluster.nodes.map((node, offset) => ({ ...node, place: offset + 1 })).filter(({ id }) => id !== '');
  const rows = members.map(
    ({ place, address, http, pid }) => `  node${place}  ${address}  http://${http}/metrics  process ${pid}`,
  );
  const manager =
    cluster.manager === null ? [] : [`  dashboard  ${cluster.manager.url}  log in with the admin key below`];
  const grpc = cluster.grpc === undefined ? [] : [`  gRPC       ${cluster.grpc.address}`];
  const findsItself = directory === defaultDataDirectory;
  const environment = findsItself ? [] : [`  export MEMDB_URL='${cluster.clientUrl}'`];
  const data = dataOption(directory);
  const adminUrl = findsItself ? '' : ` --url '${cluster.adminUrl}'`;
  const adminKey = /^memdb:\/\/([^@]*)@/.exec(cluster.adminUrl)?.[1] ?? '';
  const application = findsItself
    ? `\nGive your program its own keys, Redis and memory limit, as in production:\n  ${memdb} app create shop --memory 512MiB\n`
    : '';
  const last = members.at(-1);
  const redis = cluster.redisUrl === null ? '' : redisText(cluster.redisUrl, cluster.redisCluster);
  const http =
    cluster.http && `  curl -H 'Authorization: Bearer ${cluster.http.token}' '${cluster.http.url}/get?key=greeting'\n`;
  return `MemDB serves: ${members.length} ${members.length === 1 ? 'node' : 'nodes'}, data in ${directory}

${[...rows, ...manager, ...grpc].join('\n')}

Try it from another terminal, in this directory:
${[...environment, ...['set greeting hello', 'get greeting', 'quorum-get greeting'].map((words) => `  ${memdb} ${words}`)].join('\n')}
${application}
See a node die, and come back:
  ${memdb} kill ${last?.number}${adminUrl}
  ${memdb} dev start ${last?.place}${data}
${redis}${http === undefined ? '' : `\nOver HTTP:\n${http}`}
For a trial from a program: connect('${cluster.clientUrl}')
Admin key: ${adminKey}
Logs: ${directory}/node1/memdb.log and so on. Ctrl-C stops everything; the data stays.
`;
}

function redisText(url: string, [clusterAddress]: readonly string[] = []): string {
  const forCluster = `  redis-cli -c -u ${url.replace(/[^@]*$/, clusterAddress)}
    for clients of Redis Cluster: the same atomic database, as a cluster of one shard
`;
  return `
With a client of Redis:
  redis-cli -u ${url}/${ATOMIC_DATABASE}
    an atomic database, where a transaction uses any keys
${clusterAddress === undefined ? '' : forCluster}`;
}

/** Explains why a running node has no Redis port, no Sentinel port, or none for Redis Cluster. */
export function noRedisPortMessage({ name, address, redis, sentinel }: DevNodePlan): string {
  if (sentinel !== undefined)
    return `memdb: ${name} has no port for clients of Redis Cluster: ${portProblem(clusterPortOf(address))}`;
  if (redis !== undefined) return `memdb: ${name} has no Sentinel port: ${portProblem(sentinelPortOf(address))}`;
  return `memdb: clients of Redis cannot connect to ${name}: ${portProblem(redisPortOf(address))}`;
}

/** Explains why a running manager has no gRPC port. */
export function noGrpcPortMessage(managerPort: number): string {
  return `memdb: clients of gRPC cannot connect: ${portProblem(managerPort + 1)}; --manager-port chooses another one, and gRPC has the next`;
}

function portProblem(port: number): string {
  return port > portMax ? `there is no port ${port}` : `port ${port} is in use`;
}

/** Says why a node does not serve yet, and names the other stopped nodes that it may be waiting for. */
export function waitingText(plan: DevNodePlan, reason: string, cluster: ClusterFile | undefined): string {
  const places = (cluster?.nodes ?? []).flatMap(({ id, pid }, offset) =>
    id === '' || pid !== null ? [] : [offset + 1],
  );
  const others = places.filter((place) => place !== plan.index);
  const advice = others.length === 0 ? '' : `; node ${others.join(', ')} does not run either: start it as well`;
  return `memdb: ${plan.name} does not serve yet: ${reason}${advice}`;
}

/** The message that a node process died, with advice on restarting it. `isLast` means that no other node runs. */
export function nodeDiedMessage(
  plan: DevNodePlan,
  how: string,
  directory: string,
  isLast: boolean,
  memdb: string,
): string {
  const advice = isLast
    ? 'No node runs any more: end this with Ctrl-C, and start the cluster again as before. The data stays.'
    : `Start it again with: ${memdb} dev start ${plan.index}${dataOption(directory)}`;
  return `memdb: ${plan.name} died (${how}); it is not restarted. Its log: ${directory}/${plan.name}/memdb.log. ${advice}`;
}

/** The message that a node exited with `ExitCode.fatal` and will be restarted after `afterMs`. */
export function restartText(plan: DevNodePlan, afterMs: number, directory: string): string {
  return `memdb: ${plan.name} ended itself, and is started again in ${afterMs / 1000} s. Why: ${directory}/${plan.name}/memdb.log`;
}

import { showBytes } from '../model/byte-text.js';
import { type Address, formatAddress, isWildcard } from './address.js';
import type { MemDbConfig } from './config.js';
import {
  EVICTION_SEGMENTS_MIN,
  MEMORY_BYTES_MAX,
  minMemoryPerProcess,
  PARTITIONS_PER_PROCESS_MIN,
} from './processes.js';
import { maxMemoryWithin, residentBytesFor } from './resident-memory.js';
import type { MachineFacts } from './schema.js';
import { formatBytes } from './units.js';

/**
 * Space that a segment needs beside its longest record, rounded up: 64 KiB that storage reserves for its own records
 * while the disk is full, plus segment header, batch headers, record header and padding.
 */
const segmentOverheadBytesMax = 128 * 1024;

const PORT_MAX = 65_535;

const MiB = 2 ** 20;

/** A violated constraint between several settings. */
export interface ViolatedConstraint {
  readonly key: string;
  readonly message: string;
}

/** Warnings about settings that are valid but risky, one sentence each. */
export function riskySettingWarnings(config: MemDbConfig, { memoryLimitBytes }: MachineFacts): string[] {
  const { node, cluster } = config;
  const warnings = memoryLimitBytes === undefined ? [] : memoryWarnings(config, memoryLimitBytes);
  const [first, ...others] = cluster.seeds.map(formatAddress);
  if (cluster.founders === 1 && others.length > 0 && first === formatAddress(node.advertise)) {
    warnings.push(
      `cluster.founders = 1: should this node ever start with an empty directory while it cannot reach ${others.join(', ')}, ` +
        'it bootstraps a second cluster; set cluster.founders to 2 or more on all nodes before the cluster is bootstrapped',
    );
  }
  if (node.processes > 1 && cluster.partitions < PARTITIONS_PER_PROCESS_MIN * node.processes) {
    warnings.push(
      `${node.processes} processes cannot share ${cluster.partitions} partitions evenly: lower node.processes, or raise ` +
        'cluster.partitions before the cluster is bootstrapped',
    );
  }
  return warnings;
}

/** Warns if the data may grow until the kernel's OOM killer ends the server. */
function memoryWarnings({ node, storage }: MemDbConfig, limitBytes: number): string[] {
  const needs = (bytes: number): number => residentBytesFor(bytes, node.processes);
  if (needs(storage.memoryBytesMax || node.processes * MEMORY_BYTES_MAX) <= limitBytes) return [];
  const fits = Math.floor(maxMemoryWithin(limitBytes, node.processes) / MiB) * MiB;
  const least = node.processes * minMemoryPerProcess(storage);
  const fewer = node.processes > 1 ? ', or lower node.processes' : '';
  const remedy =
    fits >= least
      ? `set storage.max_memory to "${formatBytes(fits)}" or less, or raise the limit`
      : `raise the limit to ${formatBytes(needs(least))} and set storage.max_memory to "${formatBytes(least)}"${fewer}`;
  const bound =
    storage.memoryBytesMax === 0
      ? 'storage.max_memory is 0'
      : `storage.max_memory = "${formatBytes(storage.memoryBytesMax)}" needs up to ${showBytes(needs(storage.memoryBytesMax))}`;
  return [
    `the container's memory limit is ${showBytes(limitBytes)}, and ${bound}, so the kernel may end the node as its data grows: ${remedy}`,
  ];
}

/** Checks the rules that involve more than one setting. */
export function checkCrossSettingRules(config: MemDbConfig, machine: MachineFacts): ViolatedConstraint[] {
  const broken: ViolatedConstraint[] = [];
  const { node, cluster, storage, limits, tls, redis, manager } = config;

  const segmentBytesMin = limits.valueBytesMax + limits.keyBytesMax + segmentOverheadBytesMax;
  if (storage.segmentBytes < segmentBytesMin) {
    broken.push({
      key: 'storage.segment_size',
      message:
        `storage.segment_size = "${formatBytes(storage.segmentBytes)}" cannot hold the longest record: ` +
        `limits.max_value + limits.max_key + 128 KiB = "${formatBytes(segmentBytesMin)}"; ` +
        'raise segment_size or lower max_value',
    });
  }
  if (
    storage.eviction !== 'reject' &&
    storage.memoryBytesMax === 0 &&
    !storage.isMemoryDerived &&
    storage.entriesMax === 0
  ) {
    broken.push({
      key: 'storage.eviction',
      message: `storage.eviction = "${storage.eviction}" evicts nothing without a bound: set storage.max_memory or storage.max_entries`,
    });
  }
  const memoryBytesMin = storage.segmentBytes * EVICTION_SEGMENTS_MIN;
  if (storage.eviction !== 'reject' && storage.memoryBytesMax !== 0 && storage.memoryBytesMax < memoryBytesMin) {
    broken.push({
      key: 'storage.max_memory',
      message:
        `storage.max_memory = "${formatBytes(storage.memoryBytesMax)}" is too small for eviction = "${storage.eviction}" to work: ` +
        `it needs ${EVICTION_SEGMENTS_MIN} × storage.segment_size = "${formatBytes(memoryBytesMin)}"; ` +
        'raise max_memory or lower segment_size',
    });
  }
  if (storage.compression === 'on' && machine.codec?.() === undefined) {
    broken.push({
      key: 'storage.compression',
      message:
        'storage.compression = "on" needs the package lz4 or lz4-napi, and neither is installed: ' +
        'npm install lz4-napi, or set it to "off"',
    });
  }
  if (isWildcard(node.advertise.host)) {
    broken.push({
      key: 'node.advertise',
      message:
        `node.listen = "${formatAddress(node.listen)}" means every interface, which cannot be dialed: ` +
        'set node.advertise to the address that other nodes and clients reach',
    });
  }
  const advertised = {
    'redis.advertise': redis.advertise,
    'redis.load_balancer': redis.loadBalancer,
    'redis.cluster_advertise': redis.clusterAdvertise,
  };
  for (const [key, address] of Object.entries(advertised)) {
    if (address === undefined || !isWildcard(address.host)) continue;
    const message = `${key} = "${formatAddress(address)}" cannot be dialed: set the address that clients reach`;
    broken.push({ key, message });
  }
  if (redis.clusterAdvertise !== undefined && redis.clusterListen === undefined) {
    const message = 'redis.cluster_advertise is set, but redis.cluster_listen is "off": set the port that it leads to';
    broken.push({ key: 'redis.cluster_advertise', message });
  }
  if (redis.loadBalancer !== undefined && redis.listen === undefined) {
    const message = 'redis.load_balancer is set, but redis.listen is "off": set the port that it leads to';
    broken.push({ key: 'redis.load_balancer', message });
  }
  if (redis.sentinelListen !== undefined && redis.listen === undefined) {
    const message = 'redis.sentinel_listen is set, but redis.listen is "off": Sentinel needs a Redis port to name';
    broken.push({ key: 'redis.sentinel_listen', message });
  }
  const addresses = { 'node.listen': node.listen, ...portsOfWholeServer(config) };
  const listened = Object.entries(addresses).flatMap(([key, address]) =>
    address === undefined ? [] : [{ key, text: formatAddress(address) }],
  );
  for (const [at, { key, text }] of listened.entries()) {
    const other = listened.slice(0, at).find((each) => each.text === text);
    if (other === undefined) continue;
    const message = `${key} and ${other.key} are both "${text}": give each its own port, or ${key} = "off"`;
    broken.push({ key, message });
  }
  if (manager.grpcListen !== undefined && formatAddress(manager.grpcListen) === formatAddress(manager.listen)) {
    const message = `manager.grpc_listen and manager.listen are both "${formatAddress(manager.listen)}": give each its own port`;
    broken.push({ key: 'manager.grpc_listen', message });
  }
  if (cluster.founders > Math.max(1, cluster.seeds.length)) {
    broken.push({
      key: 'cluster.founders',
      message:
        `cluster.founders = ${cluster.founders} but cluster.seeds names ${cluster.seeds.length}: ` +
        'the founders are the first entries of seeds, so list at least as many',
    });
  }
  if ((tls.certFile === undefined) !== (tls.keyFile === undefined)) {
    const [there, missing] = tls.certFile === undefined ? ['key', 'cert'] : ['cert', 'key'];
    broken.push({
      key: `tls.${missing}`,
      message: `tls.${there} is set and tls.${missing} is not: a certificate and its private key belong together`,
    });
  }
  if (manager.tls !== undefined && manager.tls.keyFile === '') {
    broken.push({
      key: 'manager.key_file',
      message: 'manager.cert_file is set, but not manager.key_file: HTTPS needs both',
    });
  }
  return broken.length === 0 && node.processes > 1 ? checkMultiProcessRules(config) : broken;
}

/** By setting: the addresses that a server listens on once, however many processes it has. */
function portsOfWholeServer({ node, redis }: MemDbConfig): Record<string, Address | undefined> {
  return {
    'node.http': node.http,
    'redis.listen': redis.listen,
    'redis.sentinel_listen': redis.sentinelListen,
    'redis.cluster_listen': redis.clusterListen,
  };
}

/** Checks the additional rules for a server with several processes. */
function checkMultiProcessRules(config: MemDbConfig): ViolatedConstraint[] {
  const { node, storage } = config;
  const { processes, listen, advertise } = node;
  const messages: string[] = [];
  const lastPort = listen.port + processes - 1;
  if (Math.max(listen.port, advertise.port) + processes - 1 > PORT_MAX) {
    messages.push(`needs ports beyond ${PORT_MAX}: choose a lower one for node.listen and node.advertise`);
  }
  for (const [key, address] of Object.entries(portsOfWholeServer(config))) {
    if (address === undefined || address.port < listen.port || address.port > lastPort) continue;
    if (address.host !== listen.host && !isWildcard(address.host) && !isWildcard(listen.host)) continue;
    messages.push(`takes the ports ${listen.port} to ${lastPort}, and ${key} has ${address.port}: give it another one`);
  }
  const bytesMin = processes * minMemoryPerProcess(storage);
  if (storage.memoryBytesMax !== 0 && storage.memoryBytesMax < bytesMin) {
    messages.push(
      `needs a storage.max_memory of "${formatBytes(bytesMin)}" or more, since the processes share it: raise it, or run fewer`,
    );
  }
  return messages.map((message) => ({ key: 'node.processes', message: `node.processes = ${processes} ${message}` }));
}

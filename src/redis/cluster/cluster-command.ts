import { createHash } from 'node:crypto';
import { parseAddress } from '../../ports/address.js';
import { type Arguments, printableArgument } from '../commands/core/arguments.js';
import { RedisError, type Reply, VerbatimReply } from '../commands/core/reply.js';
import { helpOf, subcommandOf } from '../commands/core/subcommands.js';
import { SLOTS, slotOfKey } from './key-slot.js';
import type { ShardPort } from './shard-port.js';

/** It never changes, since some clients begin a scan anew when it does. */
const EPOCH = 1;

/** Runs CLUSTER for a connection whose shard is this database. Throws RedisError. */
export function runClusterCommand(args: Arguments, port: ShardPort, database: number): Reply {
  const map = (): readonly string[] => {
    const addresses = port.addressesOf(database);
    // A map that named this node would keep its clients here.
    if (addresses.length === 0)
      throw new RedisError('CLUSTERDOWN this node knows of none that serves; ask another one');
    return addresses;
  };
  switch (subcommandOf('cluster', args)) {
    case 'SLOTS':
      return [[0, SLOTS - 1, ...map().map(slotsEntryOf)]];
    case 'SHARDS':
      return [shardOf(map(), port)];
    case 'NODES':
      return new VerbatimReply(`${nodeLines(map(), port).join('\n')}\n`);
    case 'REPLICAS':
    case 'SLAVES':
      return replicasOf(args[1], map(), port);
    case 'INFO':
      return new VerbatimReply(infoOf(port, database));
    case 'MYID':
      return idOf(port.address);
    case 'MYSHARDID':
      return idOf(`shard ${database}`);
    case 'KEYSLOT':
      return slotOfKey(args[1]);
    default:
      return helpOf('cluster');
  }
}

/** An id belongs to an address, so all nodes agree on it, and it outlasts restarts. */
function idOf(address: string): string {
  return createHash('sha1').update(address).digest('hex');
}

function slotsEntryOf(address: string): Reply {
  const { host, port } = parseAddress(address);
  return [host, port, idOf(address), new Map()];
}

function shardOf(addresses: readonly string[], { isEncrypted }: ShardPort): Reply {
  const nodes = addresses.map((address, at) => {
    const { host, port } = parseAddress(address);
    const fields = {
      ...{ id: idOf(address), port, ...(isEncrypted && { 'tls-port': port }), ip: host, endpoint: host },
      ...{ role: at === 0 ? 'master' : 'replica', 'replication-offset': 0, health: 'online' },
    };
    return new Map<string, Reply>(Object.entries(fields));
  });
  return new Map<string, Reply>([
    ['slots', [0, SLOTS - 1]],
    ['nodes', nodes],
  ]);
}

/** Tools look for the line of the node that they ask, so it has one also if the map leaves it out. */
function nodeLines(addresses: readonly string[], { address: own }: ShardPort): string[] {
  return [...new Set([...addresses, own])].map((address, at) => {
    const { host, port } = parseAddress(address);
    const role = at === 0 ? 'master -' : `slave ${idOf(addresses[0])}`;
    const slots = at === 0 ? ` 0-${SLOTS - 1}` : '';
    return `${idOf(address)} ${host}:${port}@0 ${address === own ? 'myself,' : ''}${role} 0 0 ${EPOCH} connected${slots}`;
  });
}

function replicasOf(id: string, addresses: readonly string[], port: ShardPort): Reply {
  const [master, ...replicas] = nodeLines(addresses, port);
  if (master.startsWith(`${id} `)) return replicas;
  if (replicas.some((line) => line.startsWith(`${id} `)))
    throw new RedisError('ERR The specified node is not a master');
  throw new RedisError(`ERR Unknown node ${printableArgument(id)}`);
}

function infoOf({ address, addressesOf, isServing }: ShardPort, database: number): string {
  const isOk = isServing();
  const fields = {
    state: isOk ? 'ok' : 'fail',
    slots_assigned: SLOTS,
    slots_ok: isOk ? SLOTS : 0,
    slots_pfail: 0,
    slots_fail: isOk ? 0 : SLOTS,
    known_nodes: new Set([...addressesOf(database), address]).size,
    size: 1,
    current_epoch: EPOCH,
    my_epoch: EPOCH,
  };
  return Object.entries(fields)
    .map(([name, value]) => `cluster_${name}:${value}\r\n`)
    .join('');
}

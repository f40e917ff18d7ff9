import { parseAddress } from '../../ports/address.js';
import type { Arguments } from '../commands/core/arguments.js';
import { NULL_ARRAY, RedisError, type Reply, VerbatimReply } from '../commands/core/reply.js';
import { helpOf, subcommandOf } from '../commands/core/subcommands.js';
import { SERVER_INFO } from '../endpoint/connection-state.js';
import {
  isMasterName,
  type LiveNode,
  masterFor,
  masterNames,
  otherSentinels,
  type SentinelClient,
  type SentinelView,
} from './live-nodes.js';

const NO_MAJORITY = 'this sentinel reaches no majority of its cluster; ask another one';

/** Runs SENTINEL for a client. Throws `RedisError`. */
export function runSentinelCommand(args: Arguments, view: SentinelView, client: SentinelClient): Reply {
  const subcommand = subcommandOf('sentinel', args);
  if (subcommand === 'HELP') return helpOf('sentinel');
  if (subcommand === 'MASTERS')
    return namedMasters(view, client).map(({ name, node }) => describeMaster(name, node, view));
  const name = args[1];
  const node = isMasterName(view, name) ? masterFor(view, name, client) : undefined;
  if (subcommand === 'GET-MASTER-ADDR-BY-NAME') {
    if (node !== undefined) return hostAndPort(node.data);
    // Null would say that the name is unknown. IDONTKNOW sends a client on to the next sentinel.
    if (isMasterName(view, name)) throw new RedisError(`IDONTKNOW ${NO_MAJORITY}`);
    return NULL_ARRAY;
  }
  if (!isMasterName(view, name))
    throw new RedisError(`ERR No such master with that name; this cluster is named ${view.clusterName}`);
  if (subcommand === 'SENTINELS') return otherSentinels(view).map(describeSentinel);
  // A client that is given replicas sends them READONLY, which allows stale reads.
  if (subcommand !== 'MASTER') return [];
  if (node === undefined) throw new RedisError(`ERR ${NO_MAJORITY}`);
  return describeMaster(name, node, view);
}

/** The reply to INFO. */
export function sentinelInfo(view: SentinelView, client: SentinelClient): Reply {
  const masters = namedMasters(view, client);
  const sentinels = otherSentinels(view).length + 1;
  const lines = [
    '# Server',
    ...Object.entries({ ...SERVER_INFO, redis_mode: 'sentinel' }).map(([field, value]) => `${field}:${value}`),
    '',
    '# Sentinel',
    `sentinel_masters:${masters.length}`,
    ...masters.map(
      ({ name, node }, at) => `master${at}:name=${name},status=ok,address=${node.data},slaves=0,sentinels=${sentinels}`,
    ),
  ];
  return new VerbatimReply(`${lines.join('\r\n')}\r\n`);
}

export function hostAndPort(address: string): [host: string, port: string] {
  const { host, port } = parseAddress(address);
  return [host, `${port}`];
}

function namedMasters(view: SentinelView, client: SentinelClient): { name: string; node: LiveNode }[] {
  return masterNames(view).flatMap((name) => {
    const node = masterFor(view, name, client);
    return node === undefined ? [] : [{ name, node }];
  });
}

function describeMaster(name: string, node: LiveNode, view: SentinelView): Reply {
  return describeInstance(name, node.uuid, node.data, 'master')
    .set('role-reported', 'master')
    .set('num-slaves', '0')
    .set('num-other-sentinels', `${otherSentinels(view).length}`);
}

function describeSentinel({ uuid, sentinel }: LiveNode): Reply {
  return describeInstance(uuid, uuid, sentinel, 'sentinel');
}

function describeInstance(name: string, runid: string, address: string, flags: string): Map<string, Reply> {
  const [ip, port] = hostAndPort(address);
  return new Map(Object.entries({ name, ip, port, runid, flags }));
}

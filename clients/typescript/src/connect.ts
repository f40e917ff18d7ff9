import { parseUrl } from '@memdb/protocol';
import { checkedOptions, checkSignal } from './calls/arguments.js';
import { checkTarget } from './calls/settings.js';
import { type Client, createClient } from './client.js';
import type { ClientOptions, ConnectOptions } from './options.js';
import { createNodePorts } from './platform/node-ports.js';
import { abortedBeforeStartError } from './request/failures.js';
import { onAbort } from './request/on-abort.js';

/**
 * Connects to a cluster. Resolves once one node has answered and the topology is known. The other nodes get another
 * 300 ms to connect, and are dialled in the background after that.
 *
 * @param target `memdb://KEYID:SECRET@host:port,host:port/?timeout=2000&consistency=quorum&tls=true`, or the same as
 * an object. One reachable host is enough. Undefined, as from an unset environment variable, is an error.
 * @param options Override the settings in `target`.
 * @throws MemDbError `bad-request` for an invalid URL or option, `authentication-failed` if no seed accepts the key,
 * `unavailable` if no node answers within `connectTimeoutMs`.
 *
 * @example
 * await using db = await connect(process.env.MEMDB_URL);
 * await db.set('user:1', 'Ada');
 */
export async function connect(
  target: string | ConnectOptions | undefined,
  options: ClientOptions = {},
): Promise<Client> {
  // An option without a value must not override the target's: `tls: undefined` would turn TLS off.
  const given = Object.entries(checkedOptions(options ?? {})).filter(([, value]) => value !== undefined);
  const merged: ConnectOptions = {
    ...(typeof target === 'string' ? optionsOf(target) : checkTarget(target)),
    ...Object.fromEntries(given),
  };
  const { tls, signal } = merged;
  const ports = createNodePorts(tls === true ? {} : tls === false ? undefined : tls);
  if (signal !== undefined) checkSignal(signal);
  if (signal?.aborted) throw abortedBeforeStartError(signal);
  const client = createClient({ ...merged, ports });
  const stopListening = onAbort(signal, () => void client.close());
  try {
    await client.ready();
    return client;
  } catch (error) {
    throw signal?.aborted ? abortedBeforeStartError(signal) : error;
  } finally {
    stopListening();
  }
}

/** Parses a connection URL into connect options. */
function optionsOf(url: string): ConnectOptions {
  const { keyId, secret, seeds, timeoutMs, consistency, zone, keyPrefix, tls, caFile } = parseUrl(url);
  return {
    seeds,
    key: { id: keyId, secret },
    ...(timeoutMs === undefined ? {} : { timeoutMs }),
    ...(consistency === undefined ? {} : { consistency }),
    ...(tls === undefined ? {} : { tls: caFile === undefined ? tls : { caFile } }),
    zone,
    keyPrefix,
  };
}

import { tlsWantedFrame } from '@memdb/protocol';
import { formatAddress } from '../config/address.js';
import { REDIS_READ_BYTES } from '../model/limits.js';
import type { ListenTcp } from '../platform/network/tcp-listener.js';
import { TcpTransport } from '../platform/network/tcp-transport.js';
import { TlsTransport } from '../platform/network/tls-transport.js';
import type { Telemetry } from '../ports/telemetry.js';
import type { Transport } from '../ports/transport.js';
import { type NodeTls, registerTlsMetrics } from './node-tls.js';

const REDIS_TLS_REQUIRED_REPLY = '-ERR this node speaks TLS: connect with rediss:// in place of redis://\r\n';

/** The ports that a supervisor shares between its processes. */
export type SharedPort = 'redis' | 'cluster';

/** The transports for a node's incoming and outgoing connections. */
export interface NodeTransports {
  readonly nodes: Transport;
  /**
   * The transport for the Redis port. If it refuses a connection without TLS, it replies with a Redis error message.
   */
  readonly redis: Transport;
  /** Like `redis`, for clients of Redis Cluster. */
  readonly cluster: Transport;
  /** Like `redis`, but always with a listening socket of its own. */
  readonly sentinel: Transport;
}

/**
 * Creates the transports for the native and the Redis protocol, with TLS if the node has a certificate. If given,
 * `listenRedis` supplies the Redis connections instead of a listening socket.
 */
export function makeTransports(
  tls: NodeTls | undefined,
  telemetry: Telemetry,
  nowMs: () => number,
  listenRedis?: Readonly<Record<SharedPort, ListenTcp>>,
): NodeTransports {
  const acceptFailed = (error: Error): void => telemetry.log('warn', 'accept-failed', { message: error.message });
  if (tls === undefined)
    return {
      nodes: new TcpTransport({ acceptFailed }),
      redis: new TcpTransport({ acceptFailed, listen: listenRedis?.redis, readBytes: REDIS_READ_BYTES }),
      cluster: new TcpTransport({ acceptFailed, listen: listenRedis?.cluster, readBytes: REDIS_READ_BYTES }),
      sentinel: new TcpTransport({ acceptFailed }),
    };
  const { credentials, acceptsPlain } = tls;
  const { failures } = registerTlsMetrics(telemetry, credentials, nowMs);
  const make = (plainAnswer: Uint8Array, listen?: ListenTcp): Transport =>
    new TlsTransport({
      credentials,
      plainAnswer: acceptsPlain ? undefined : plainAnswer,
      acceptFailed,
      listen,
      handshakeFailed: (remote, reason) => {
        failures.value++;
        telemetry.log('warn', 'tls-failed', { remote: formatAddress(remote), reason });
      },
    });
  const redisAnswer = Buffer.from(REDIS_TLS_REQUIRED_REPLY);
  return {
    nodes: make(tlsWantedFrame()),
    redis: make(redisAnswer, listenRedis?.redis),
    cluster: make(redisAnswer, listenRedis?.cluster),
    sentinel: make(redisAnswer),
  };
}

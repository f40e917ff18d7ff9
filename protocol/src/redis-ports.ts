import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';
import { ADDRESS_BYTES_MAX } from './limits.js';

/** The body of `redisPorts`: the "host:port" of each port at which the sender takes Redis clients; empty for none. */
export interface RedisPorts {
  readonly data: string;
  readonly sentinel: string;
  /** The port for clients of Redis Cluster. */
  readonly cluster: string;
}

export function encodeRedisPorts({ data, sentinel, cluster }: RedisPorts): Uint8Array {
  const body = new BodyWriter().string(data).string(sentinel);
  return (cluster === '' ? body : body.string(cluster)).finish();
}

/** Throws ProtocolError if the body is malformed. */
export function decodeRedisPorts(bytes: Uint8Array, view: DataView, start: number, end: number): RedisPorts {
  const reader = new BodyReader('redisPorts', bytes, view, start, end);
  const data = reader.string(ADDRESS_BYTES_MAX, 'data address');
  const sentinel = reader.string(ADDRESS_BYTES_MAX, 'sentinel address');
  const cluster = reader.at < end ? reader.string(ADDRESS_BYTES_MAX, 'cluster address') : '';
  reader.finish();
  return { data, sentinel, cluster };
}

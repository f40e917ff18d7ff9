import { connect, isIP } from 'node:net';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import { lookup } from '@memdb/client/parts/platform/name-lookup.js';
import type { Dial, DialedTls } from '../../ports/dial.js';
import { checkHost } from './host-check.js';

/** `Dial` over TCP or TLS. */
export const dialSocket: Dial = ({ host, port, path, tls }, handler) => {
  const place = path === undefined ? { host, port, lookup } : { path };
  const socket = tls === undefined ? connect(place) : connectTls({ ...place, ...tlsOptions(host, tls) });
  let failure: Error | undefined;
  socket.setNoDelay(true);
  socket.on('data', (bytes: Buffer) => handler.onData(bytes));
  socket.on('error', (error) => {
    failure ??= error;
  });
  socket.on('close', () => handler.onClose(failure));
  return { write: (bytes) => void socket.write(bytes), destroy: () => void socket.destroy() };
};

function tlsOptions(host: string, { name = host, unchecked, ...files }: DialedTls): ConnectionOptions {
  // A host name is also sent (SNI). An IP address is only checked.
  const servername = [host, name].find((one) => isIP(one) === 0);
  return {
    ...files,
    ...(servername !== undefined && { servername }),
    ...(unchecked === 'all' && { rejectUnauthorized: false }),
    checkServerIdentity: (_, certificate) =>
      unchecked === undefined ? checkHost(host, certificate) && checkHost(name, certificate) : undefined,
  };
}

import { connect, isIP } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { Dial } from '../../ports/dial.js';

/** `Dial` over TCP or TLS. */
export const dialSocket: Dial = ({ host, port, tls }, handler) => {
  // A host name is also sent (SNI). An IP address is only checked.
  const named = isIP(host) === 0 ? { servername: host } : {};
  const socket = tls === undefined ? connect({ host, port }) : connectTls({ host, port, ...named, ...tls });
  let failure: Error | undefined;
  socket.setNoDelay(true);
  socket.on('data', (bytes: Buffer) => handler.onData(bytes));
  socket.on('error', (error) => {
    failure ??= error;
  });
  socket.on('close', () => handler.onClose(failure));
  return { write: (bytes) => void socket.write(bytes), destroy: () => void socket.destroy() };
};

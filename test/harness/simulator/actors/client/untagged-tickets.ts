import type { SimPorts } from '../../world/sim-world.js';

/**
 * Makes the locks of a client with these ports like those of release 0.5.0. Its tickets lose their `tag` on the wire, so the
 * nodes ignore its reports. The script and the client's rules are otherwise the same.
 */
export function withUntaggedTickets(ports: SimPorts): SimPorts {
  const connect = ports.transport.connect.bind(ports.transport);
  ports.transport.connect = (address, handler) => {
    const connection = connect(address, handler);
    const write = connection.write.bind(connection);
    connection.write = (bytes, start, end, ...rest) => {
      const sent = Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start);
      for (const { index, 0: tag } of sent.toString('latin1').matchAll(/"tag":\d+,/g))
        sent.fill(' ', index, index + tag.length);
      return write(bytes, start, end, ...rest);
    };
    return connection;
  };
  return ports;
}

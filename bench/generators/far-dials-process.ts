/** Loaded ahead of a program, it sends the dials of some ports through their relays. `FAR_PORTS` is a JSON object of near and far ports. */
import { Socket } from 'node:net';

const farPorts: Readonly<Record<number, number>> = JSON.parse(process.env.FAR_PORTS ?? '{}');

Socket.prototype.connect = new Proxy(Socket.prototype.connect, {
  apply(connect, socket, given) {
    // `net.connect` passes its arguments as one array.
    const [options] = given.flat();
    if (farPorts[options.port] !== undefined) options.port = farPorts[options.port];
    return Reflect.apply(connect, socket, given);
  },
});

import assert from 'node:assert/strict';
import { connect as connectHttp2 } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { FRAME_HEADER, requestFrame } from './etcd-frames.js';
import type { ClientLibrary } from './library-calls.js';

// Clients of HTTP and gRPC that do as little as they can, so that the servers show. The user of a URL is its bearer token.

const NOT_MEASURED = { quorumGet: () => assert.fail('not measured'), cas: () => assert.fail('not measured') };

/** Each request in flight has a connection to itself. */
export function httpSenderOf(url: string): (method: string, path: string, body: string) => Promise<string> {
  const { hostname, port, username } = new URL(url);
  const idle: Socket[] = [];
  const open = (): Socket => connect({ host: hostname, port: Number(port), noDelay: true }).setEncoding('latin1');
  return (method, path, body) =>
    new Promise((resolve, reject) => {
      let socket = idle.pop() ?? open();
      while (!socket.writable) socket = idle.pop() ?? open();
      let reply = '';
      const onData = (text: string): void => {
        reply += text;
        const bodyAt = reply.indexOf('\r\n\r\n') + 4;
        if (bodyAt === 3 || reply.length < bodyAt + Number(/content-length: (\d+)/i.exec(reply)?.[1] ?? 0)) return;
        idle.push(socket.off('data', onData).off('error', reject));
        if (reply.startsWith('HTTP/1.1 2')) resolve(reply.slice(bodyAt));
        else reject(new Error(reply));
      };
      const headers = `Host: ${hostname}\r\nAuthorization: Bearer ${username}\r\nContent-Length: ${body.length}`;
      socket.on('data', onData).on('error', reject);
      socket.write(`${method} ${path} HTTP/1.1\r\n${headers}\r\n\r\n${body}`);
    });
}

export function openHttp(url: string): ClientLibrary {
  const send = httpSenderOf(url);
  return {
    ...NOT_MEASURED,
    set: (key, value) => send('PUT', `/v1/kv/${key}`, value),
    get: (key) => send('GET', `/v1/kv/${key}`, ''),
  };
}

/** MemDB's `Set` and etcd's `Put` have the same first fields. The path of the URL names the method. */
export function openGrpc(url: string): ClientLibrary {
  const { origin, pathname, username } = new URL(url);
  const session = connectHttp2(origin);
  const headers = {
    ':method': 'POST',
    ':path': pathname,
    'content-type': 'application/grpc',
    te: 'trailers',
    ...(username !== '' && { authorization: `Bearer ${username}` }),
  };
  const set = (key: string, value: string): Promise<void> =>
    new Promise((resolve, reject) => {
      const onStatus = ({ 'grpc-status': status, 'grpc-message': message }: Record<string, unknown>): void => {
        if (status === '0') resolve();
        else if (status !== undefined) reject(new Error(`${message}`));
      };
      const stream = session.request(headers).on('error', reject).on('response', onStatus).on('trailers', onStatus);
      stream.resume().end(requestFrame(key, value).subarray(FRAME_HEADER));
    });
  return { ...NOT_MEASURED, set, get: () => assert.fail('not measured') };
}

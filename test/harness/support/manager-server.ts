import { connect as connectSocket, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { reportUnexpected } from '@memdb/clustermanager/parts/events/unexpected-errors.js';
import { LiveFeed } from '@memdb/clustermanager/parts/live/live-feed.js';
import { HttpListener } from '@memdb/clustermanager/parts/platform/http-listener.js';
import { type ManagerApp, type ManagerAppOptions, managerApp, TOKEN } from './manager-app.js';
import type { Pair } from './tls-pair.js';

interface Teardown {
  teardown(callback: () => unknown): void;
}

/** A manager that listens on a real port, backed by a stub database client. */
export interface ManagerServer {
  readonly app: ManagerApp;
  readonly feed: LiveFeed;
  readonly port: number;
  /** As in "http://127.0.0.1:PORT". */
  readonly url: string;
  /** Opens a raw socket, and sends nothing. */
  open(): Promise<Socket>;
  /** Opens a raw socket and upgrades it to the live feed. Nothing reads it or answers pings. */
  openLive(after?: string): Promise<Socket>;
}

/** Starts a manager, with HTTPS if `tls` is given. It stops when the test ends. */
export async function managerServer(
  t: Teardown,
  options: ManagerAppOptions & { readonly tls?: Pair } = {},
): Promise<ManagerServer> {
  const { tls, ...more } = options;
  const app = managerApp({}, more);
  const feed = new LiveFeed(app.context);
  const listener = new HttpListener({
    onUnexpectedError: reportUnexpected,
    tls,
    answer: (request, environment) => app.send(request, environment),
    onUpgrade: (request, socket, head) => feed.onUpgrade(request, socket, head),
  });
  const { port } = await listener.listen({ host: '127.0.0.1', port: 0 });
  const sockets: Socket[] = [];
  t.teardown(async () => {
    for (const socket of sockets) socket.destroy();
    feed.close();
    await listener.close();
  });
  const open = async (): Promise<Socket> => {
    const socket =
      tls === undefined
        ? connectSocket({ host: '127.0.0.1', port, allowHalfOpen: true })
        : connectTls({ host: '127.0.0.1', port, ca: tls.cert });
    // Tests wait for the socket to close, and do not care about the error.
    socket.on('error', () => {});
    sockets.push(socket);
    await new Promise((resolve, reject) => {
      socket.once(tls === undefined ? 'connect' : 'secureConnect', resolve);
      socket.once('error', reject);
    });
    return socket;
  };
  const openLive = async (after?: string): Promise<Socket> => {
    const socket = await open();
    socket.write(upgradeRequest({ path: after === undefined ? '/live' : `/live?after=${after}` }));
    await new Promise((resolve) => socket.once('readable', resolve));
    const head = String(socket.read(12) ?? '');
    if (head !== 'HTTP/1.1 101') throw new Error(`the feed answered ${head}`);
    return socket;
  };
  const url = `${tls === undefined ? 'http' : 'https'}://127.0.0.1:${port}`;
  return { app, feed, port, url, open, openLive };
}

export interface UpgradeRequestOptions {
  readonly path?: string;
  readonly token?: string;
  /** Additional header lines. */
  readonly more?: readonly string[];
}

/** The HTTP upgrade request for the live feed. */
export function upgradeRequest({ path = '/live', token = TOKEN, more = [] }: UpgradeRequestOptions = {}): string {
  const lines = [
    `GET ${path} HTTP/1.1`,
    ...['Host: manager', 'Connection: Upgrade', 'Upgrade: websocket'],
    ...['Sec-WebSocket-Version: 13', 'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ=='],
    ...(token === '' ? [] : [`Authorization: Bearer ${token}`]),
    ...more,
  ];
  return `${lines.join('\r\n')}\r\n\r\n`;
}

/** Resolves with everything received, once the other side has closed the connection. */
export async function untilEnded(socket: Socket): Promise<string> {
  let text = '';
  socket.on('data', (chunk: Buffer) => {
    text += chunk.toString('latin1');
  });
  await new Promise((resolve) => socket.once('close', resolve).once('end', resolve));
  return text;
}

import { createServer, type IncomingHttpHeaders, request } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import type { Teardown } from './teardown.js';

/**
 * A reverse proxy like nginx's `location PREFIX { proxy_pass TARGET/; }`, WebSockets included: it strips the prefix
 * and replaces the Host header with the target's. Resolves with the URL of the proxied page.
 */
export async function startPathProxy(t: Teardown, prefix: string, target: string): Promise<string> {
  const { hostname, port, host } = new URL(target);
  const sockets = new Set<Socket>();
  const pathOf = (url = ''): string | undefined =>
    url.startsWith(prefix) ? `/${url.slice(prefix.length)}` : undefined;
  const server = createServer(({ url, method, headers }, response) => {
    const path = pathOf(url);
    if (path === undefined) {
      response.writeHead(404).end();
      return;
    }
    const asked = request({ hostname, port, path, method, headers: { ...headers, host } }, (answer) => {
      response.writeHead(answer.statusCode ?? 502, answer.headers);
      answer.pipe(response);
    });
    asked.on('error', () => response.destroy());
    response.req.pipe(asked);
  });
  server.on('connection', (socket) => sockets.add(socket));
  server.on('upgrade', ({ url, headers }, browser: Socket) => {
    const path = pathOf(url);
    if (path === undefined) {
      browser.end('HTTP/1.1 404 Not Found\r\n\r\n');
      return;
    }
    const manager = connect(Number(port), hostname);
    sockets.add(manager);
    manager.write(`GET ${path} HTTP/1.1\r\n${linesOf({ ...headers, host })}\r\n`);
    for (const [from, to] of [[browser, manager] as const, [manager, browser] as const]) {
      from.on('error', () => to.destroy());
      from.pipe(to);
    }
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}${prefix}`;
}

function linesOf(headers: IncomingHttpHeaders): string {
  return Object.entries(headers)
    .map(([name, value]) => `${name}: ${value}\r\n`)
    .join('');
}

import type { Address } from '../ports/transport.js';

export { formatAddress } from '../ports/address.js';
export type { Address };

/**
 * Reads `host:port`; an IPv6 host is in brackets (`[::1]:10000`), and `*` is every interface. Returns undefined
 * when `text` is not an address with a port from 1 to 65535.
 */
export function parseAddress(text: string): Address | undefined {
  const match = /^(?:\[([0-9A-Fa-f:.]+(?:%[\w.-]+)?)\]|([^\s:[\]/@]+)):(\d{1,5})$/.exec(text.trim());
  if (match === null) return undefined;
  const host = match[1] ?? match[2] ?? '';
  const port = Number(match[3]);
  return port >= 1 && port <= 65_535 ? { host: host === '*' ? '0.0.0.0' : host, port } : undefined;
}

/** True when only this machine can reach `host`. */
export function isLoopback(host: string): boolean {
  return /^(localhost|\[::1\]|127(\.\d{1,3}){3})$/.test(canonicalHost(host));
}

/** True for the addresses that mean "every interface": a peer cannot dial them. */
export function isWildcard(host: string): boolean {
  return /^(0\.0\.0\.0|\[::\]|\[::ffff:0:0\])$/.test(canonicalHost(host));
}

/** The host in the canonical form of URLs: `0` becomes 0.0.0.0, and `0:0:0:0:0:0:0:1` becomes [::1]. */
function canonicalHost(host: string): string {
  const address = host.replace(/%.*$/, '');
  const url = `http://${address.includes(':') ? `[${address}]` : address}/`;
  return URL.canParse(url) ? new URL(url).hostname : host;
}

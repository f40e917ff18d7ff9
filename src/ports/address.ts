import type { Address } from './transport.js';

/** Formats `host:port`, with an IPv6 host in brackets. Addresses are stored, compared and shown in this form. */
export function formatAddress(address: Address): string {
  return address.host.includes(':') ? `[${address.host}]:${address.port}` : `${address.host}:${address.port}`;
}

/** Parses a `host:port` string that `formatAddress` produced. Does not validate it. */
export function parseAddress(name: string): Address {
  const colon = name.lastIndexOf(':');
  const host = name.slice(0, colon);
  return { host: host.startsWith('[') ? host.slice(1, -1) : host, port: Number(name.slice(colon + 1)) };
}

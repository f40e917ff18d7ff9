import { X509Certificate } from 'node:crypto';
import { isIPv6 } from 'node:net';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';

/** Like `tls.checkServerIdentity`, which matches no IPv6 address in some releases of Node.js. */
export function checkHost(host: string, certificate: PeerCertificate): Error | undefined {
  if (isIPv6(host) && new X509Certificate(certificate.raw).checkIP(host.split('%')[0]) !== undefined) return undefined;
  return checkServerIdentity(host, certificate);
}

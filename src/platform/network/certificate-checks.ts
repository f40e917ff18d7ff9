import { X509Certificate } from 'node:crypto';
import { Duplex } from 'node:stream';
import { connect, TLSSocket } from 'node:tls';
import { checkHost } from './host-check.js';
import type { TlsCredentials } from './tls-credentials.js';

/** A reason for which those who dial would refuse a certificate. */
export interface CertificateFault {
  readonly kind: 'dates' | 'chain' | `host ${string}`;
  /** Continues "the certificate". */
  readonly message: string;
}

/** What is wrong with a certificate for those who dial these hosts, and trust the authorities that this process trusts. */
export async function certificateFaults(
  credentials: TlsCredentials,
  hosts: readonly string[],
  nowMs: number,
): Promise<CertificateFault[]> {
  const certificate = new X509Certificate(credentials.server.cert);
  const ofHosts = hosts
    .filter((host) => checkHost(host, certificate.toLegacyObject()) !== undefined)
    .map(
      (host): CertificateFault => ({
        kind: `host ${host}`,
        message: `does not name ${host}, at which this server is dialed, but ${namesIn(credentials).join(', ') || 'no host'}`,
      }),
    );
  const fault = faultOfDates(certificate, nowMs) ?? (await faultOfChain(credentials));
  return fault === undefined ? ofHosts : [fault, ...ofHosts];
}

/**
 * Why `next` would lock out somebody whom `current` serves; undefined if it would not. A fault that both have is no
 * reason: a single node's clients may know it by another name, or trust an authority that the node does not.
 */
export async function objectionToRenewal(
  current: TlsCredentials,
  next: TlsCredentials,
  hosts: readonly string[],
  nowMs: number,
): Promise<string | undefined> {
  const known = (await certificateFaults(current, hosts, nowMs)).map(({ kind }) => kind);
  if (known.includes('dates')) return undefined;
  const faults = await certificateFaults(next, hosts, nowMs);
  const added = faults.filter(({ kind }) => !known.includes(kind));
  if (added.length > 0) return added.map(({ message }) => message).join(', and ');
  // Where the configuration does not tell the dialed host, the certificate in use does.
  const isHostKnown = hosts.some((host) => faults.every(({ kind }) => kind !== `host ${host}`));
  const [before, after] = [current, next].map(namesIn);
  if (isHostKnown || before.length === 0 || sharesHost(current, next) || sharesHost(next, current)) return undefined;
  return `names ${after.join(', ') || 'no host'} instead of ${before.join(', ')}; if that is meant, restart the server`;
}

function sharesHost(one: TlsCredentials, other: TlsCredentials): boolean {
  const certificate = new X509Certificate(other.server.cert).toLegacyObject();
  return namesIn(one).some((host) => checkHost(host, certificate) === undefined);
}

function namesIn({ server }: TlsCredentials): string[] {
  return namesOfCertificate(server.cert);
}

/** The names and addresses in a certificate, as OpenSSL writes them. */
export function namesOfCertificate(pem: string | Buffer): string[] {
  const { subjectAltName = '' } = new X509Certificate(pem);
  return [...subjectAltName.matchAll(/(?:DNS|IP Address):([^,]+)/g)].map(([, name]) => name);
}

function faultOfDates({ validFrom, validTo }: X509Certificate, nowMs: number): CertificateFault | undefined {
  const [from, to] = [new Date(validFrom), new Date(validTo)];
  if (nowMs >= to.getTime()) return { kind: 'dates', message: `expired at ${to.toISOString()}` };
  return nowMs < from.getTime() ? { kind: 'dates', message: `is not valid before ${from.toISOString()}` } : undefined;
}

/** Node.js verifies a chain only in a handshake, so this makes one in memory. */
async function faultOfChain({ server, dialing }: TlsCredentials): Promise<CertificateFault | undefined> {
  const ends: Duplex[] = [1, 0].map(
    (other) =>
      new Duplex({
        read: () => {},
        write: (chunk: Buffer, _encoding, written) =>
          queueMicrotask(() => {
            ends[other].push(chunk);
            written();
          }),
      }),
  );
  const accepting = new TLSSocket(ends[0], { isServer: true, ...server });
  const dialer = connect({
    socket: ends[1],
    secureContext: dialing,
    rejectUnauthorized: true,
    checkServerIdentity: () => undefined,
  });
  const error = await new Promise<Error | undefined>((resolve) => {
    accepting.on('error', resolve);
    dialer.on('error', resolve).on('secureConnect', () => resolve(undefined));
  });
  dialer.destroy();
  accepting.destroy();
  const advice = 'it must be made for a server, by a trusted authority (tls.ca), and be followed by its intermediates';
  return error && { kind: 'chain', message: `is not trusted (${error.message}): ${advice}` };
}

// The library needs this polyfill first. Both take long to load, so import this module only where it is used.
import 'reflect-metadata';
import { createPrivateKey, KeyObject, webcrypto, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import * as x509 from '@peculiar/x509';

/** A certificate and its private key, in PEM. */
export interface CertifiedKey {
  readonly cert: string;
  readonly key: string;
}

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const DAY_MS = 86_400_000;
const AUTHORITY_LIFE_MS = 3650 * DAY_MS;
const CERTIFICATE_LIFE_MS = 365 * DAY_MS;
/** How long a new certificate has been valid already, since the clock of this computer may be ahead. */
const BACKDATING_MS = DAY_MS;
/** The longest common name that RFC 5280 allows. */
const COMMON_NAME_MAX = 64;

/** Makes a certificate authority for the cluster with this name. */
export async function createAuthority(name: string, nowMs: number): Promise<CertifiedKey> {
  const keys = await generateKeys();
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    name: [{ O: ['MemDB authority'] }, { CN: [name] }],
    notBefore: new Date(nowMs - BACKDATING_MS),
    notAfter: new Date(nowMs + AUTHORITY_LIFE_MS),
    keys,
    signingAlgorithm: ALGORITHM,
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return inPem(certificate, keys);
}

/** Makes a key and a certificate for the server at `hosts`. Throws if the authority is damaged or has expired. */
export async function issueCertificate(
  authority: CertifiedKey,
  hosts: readonly string[],
  nowMs: number,
): Promise<CertifiedKey> {
  const privateKey = createPrivateKey(authority.key);
  if (!new X509Certificate(authority.cert).checkPrivateKey(privateKey))
    throw new Error('its key does not belong to its certificate');
  const issuer = new x509.X509Certificate(authority.cert);
  if (issuer.notAfter.getTime() <= nowMs) throw new Error(`it expired at ${issuer.notAfter.toISOString()}`);
  const encoded = privateKey.export({ type: 'pkcs8', format: 'der' });
  const keys = await generateKeys();
  const certificate = await x509.X509CertificateGenerator.create({
    subject: [{ CN: [hosts[0].slice(0, COMMON_NAME_MAX)] }],
    issuer: issuer.subjectName,
    notBefore: new Date(nowMs - BACKDATING_MS),
    notAfter: new Date(Math.min(nowMs + CERTIFICATE_LIFE_MS, issuer.notAfter.getTime())),
    publicKey: keys.publicKey,
    signingKey: await webcrypto.subtle.importKey('pkcs8', encoded, ALGORITHM, false, ['sign']),
    signingAlgorithm: ALGORITHM,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth]),
      new x509.SubjectAlternativeNameExtension(
        hosts.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value })),
      ),
      // Strict verifiers, such as Python's, demand both identifiers.
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey),
    ],
  });
  return inPem(certificate, keys);
}

function generateKeys(): Promise<webcrypto.CryptoKeyPair> {
  return webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
}

function inPem(certificate: x509.X509Certificate, { privateKey }: webcrypto.CryptoKeyPair): CertifiedKey {
  const key = KeyObject.from(privateKey).export({ type: 'pkcs8', format: 'pem' }).toString();
  return { cert: `${certificate.toString('pem').trim()}\n`, key };
}

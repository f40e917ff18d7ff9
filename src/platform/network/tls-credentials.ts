import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { createSecureContext, type SecureContext } from 'node:tls';

/** The PEM contents of the TLS certificate, private key and certificate authority files. */
export interface TlsPemContents {
  /** This node's certificate, followed by the intermediate certificates. */
  readonly cert: string;
  readonly key: string;
  /** The authorities to trust for outgoing connections; undefined for those that Node.js knows. */
  readonly ca: string | undefined;
}

/** The certificate and private key, as options for a `node:tls` or `node:https` server. */
export interface ServerCredentials {
  readonly cert: string;
  readonly key: string;
}

/** A PEM certificate, key or CA file is invalid. The message says why, but never quotes the file's content. */
export class TlsTextError extends Error {
  readonly part: keyof TlsPemContents;

  constructor(part: keyof TlsPemContents, message: string, cause?: unknown) {
    super(message, { cause });
    this.name = 'TlsTextError';
    this.part = part;
  }
}

interface ParsedCredentials {
  readonly server: ServerCredentials;
  readonly dialing: SecureContext;
  readonly expiresMs: number;
}

/** Certificate, key and authorities in use. They can be replaced at any time: open connections are unaffected. */
export class TlsCredentials {
  #current: ParsedCredentials;
  readonly #replacementListeners: ((credentials: ServerCredentials) => void)[] = [];

  /** Parses the PEM texts. Throws `TlsTextError` if one is invalid, or if the key does not match the certificate. */
  constructor(texts: TlsPemContents) {
    this.#current = parseCredentials(texts);
  }

  /** Takes over the certificate, key and authorities of `next`, for new connections. */
  replaceWith(next: TlsCredentials): void {
    this.#current = next.#current;
    for (const follow of this.#replacementListeners) follow(this.#current.server);
  }

  get server(): ServerCredentials {
    return this.#current.server;
  }

  /** The context for outgoing connections. */
  get dialing(): SecureContext {
    return this.#current.dialing;
  }

  /** When the certificate or one of its issuers expires, in Unix milliseconds. */
  get expiresMs(): number {
    return this.#current.expiresMs;
  }

  /** Registers a callback for each certificate replacement. It cannot be removed, so it suits long-lived servers. */
  onReplaced(follow: (credentials: ServerCredentials) => void): void {
    this.#replacementListeners.push(follow);
  }
}

function parseCredentials({ cert, key, ca }: TlsPemContents): ParsedCredentials {
  const [certificate, ...intermediates] = readCertificates('cert', cert);
  if (!certificate.checkPrivateKey(readKey(key))) {
    throw new TlsTextError('key', 'is not the private key of the first certificate in the file of certificates');
  }
  // Without any certificate the list would be empty, and no node trusted.
  const authorities = ca === undefined ? [] : readCertificates('ca', ca);
  try {
    createSecureContext({ cert, key });
  } catch (error) {
    throw new TlsTextError('cert', `is refused by OpenSSL: ${error instanceof Error ? error.message : error}`, error);
  }
  return {
    server: { cert, key },
    dialing: createSecureContext(ca === undefined ? {} : { ca }),
    expiresMs: expiryOf(certificate, [...intermediates, ...authorities]),
  };
}

/** The end of the longest-lived chain. An authority that has been renewed may be listed twice. */
function expiryOf(certificate: X509Certificate, others: readonly X509Certificate[]): number {
  const issuers = others.filter((other) => certificate.checkIssued(other) && certificate.verify(other.publicKey));
  const rest = others.filter((other) => !issuers.includes(other));
  const ownMs = Date.parse(certificate.validTo);
  return issuers.length === 0 ? ownMs : Math.min(ownMs, Math.max(...issuers.map((one) => expiryOf(one, rest))));
}

function readCertificates(part: 'cert' | 'ca', text: string): X509Certificate[] {
  const blocks = text.match(/^-----BEGIN [A-Z0-9 ]*CERTIFICATE-----[^-]+-----END [A-Z0-9 ]+-----/gm) ?? [];
  try {
    // The first is read as OpenSSL reads it, which also allows a byte order mark.
    return [text, ...blocks].map((block) => new X509Certificate(block));
  } catch (error) {
    throw new TlsTextError(
      part,
      'holds no certificate in PEM ("-----BEGIN CERTIFICATE-----"), or a damaged one',
      error,
    );
  }
}

function readKey(text: string): KeyObject {
  try {
    return createPrivateKey(text);
  } catch (error) {
    throw new TlsTextError('key', 'holds no private key in PEM without a passphrase', error);
  }
}

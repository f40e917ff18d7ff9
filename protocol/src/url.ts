import { MemDbError } from './errors.js';
import { SECRET_BYTES } from './handshake-crypto.js';
import { isKeyId } from './handshake-messages.js';
import { Consistency } from './opcodes.js';

/** The port that is dialed if a seed address names none. */
export const DEFAULT_PORT = 10_000;
const TIMEOUT_MS_MAX = 2 ** 31 - 1;
const EXAMPLE_URL = 'memdb://KEYID:SECRET@host:port,host:port/?timeout=2000&consistency=quorum&tls=true';

export interface Seed {
  readonly host: string;
  readonly port: number;
}

export interface ConnectionUrl {
  readonly keyId: string;
  /** The 32-byte secret of the access key `keyId`. */
  readonly secret: Uint8Array;
  /** Addresses of one or more nodes to dial first. The client learns the rest of the cluster from them. */
  readonly seeds: readonly Seed[];
  readonly timeoutMs?: number;
  readonly consistency?: keyof typeof Consistency;
  /** The zone in which the client runs. */
  readonly zone?: string;
  /** What the client puts before the names of keys, counters and locks. */
  readonly keyPrefix?: string;
  readonly tls?: boolean;
  /** PEM file of the authorities that sign the nodes' certificates; set only together with `tls`. */
  readonly caFile?: string;
}

/** Strips the surrounding whitespace and quotes that shells, env files and secret stores leave on a value. */
export function unwrapText(text: string): string {
  const trimmed = text.trim();
  const quoted = /^(["'])(.*)\1$/s.exec(trimmed);
  return quoted === null ? trimmed : quoted[2].trim();
}

/**
 * Parses a connection URL; the key id and secret may be percent-encoded. Throws MemDbError `bad-request`, whose
 * message says what to change and never contains the secret.
 *
 * @example parseUrl('memdb://app:0Jm…@10.0.0.1:10000,[::1]:10001/?timeout=2000').seeds.length === 2
 */
export function parseUrl(url: string): ConnectionUrl {
  // A secret in plain base64 has slashes.
  const match = /^memdb:\/\/([^@]*)@([^@/?#]*)(?:\/(?:\?([^#]*))?|\?([^#]*))?$/i.exec(unwrapText(url));
  if (match === null) throw badUrlError(`The URL must have the form ${EXAMPLE_URL}.`);
  const [, user = '', hosts = '', afterSlash, direct] = match;
  const colon = user.indexOf(':');
  if (colon < 0)
    throw badUrlError('The URL names no secret: write memdb://KEYID:SECRET@…, as `memdb keygen` prints it.');
  const keyId = percentDecode(user.slice(0, colon), 'key id');
  if (!isKeyId(keyId)) throw badUrlError('The key id in the URL must be 1 to 64 of A-Z a-z 0-9 . _ -.');
  const secret = parseSecret(percentDecode(user.slice(colon + 1), 'secret'));
  // In a URL the percent sign before an IPv6 zone is encoded.
  const seeds = hosts.split(',').map((host) => parseSeed(host.trim().replace('%25', '%')));
  return { keyId, secret, seeds, ...parseParameters(afterSlash ?? direct ?? '') };
}

/** Percent-decodes a part of a URL. Throws MemDbError `bad-request` without quoting the text, which may be a secret. */
function percentDecode(text: string, what: string): string {
  try {
    return decodeURIComponent(text);
  } catch (error) {
    if (!(error instanceof URIError)) throw error;
    throw badUrlError(`The ${what} in the URL has a percent sign that encodes nothing; a percent sign itself is %25.`);
  }
}

/**
 * Parses a 32-byte secret from base64, base64url or hex. Throws MemDbError `bad-request`, without quoting the secret.
 */
export function parseSecret(text: string): Uint8Array {
  const given = unwrapText(text);
  if (/^[0-9A-Fa-f]{64}$/.test(given)) return new Uint8Array(Buffer.from(given, 'hex'));
  // Node.js reads both alphabets.
  if (/^[A-Za-z0-9_+/-]{43}=?$/.test(given)) return new Uint8Array(Buffer.from(given, 'base64url'));
  throw badUrlError(
    `The secret must be 32 bytes in base64url, 43 characters; this one has ${given.length}. Make one with \`memdb keygen\`.`,
  );
}

/** Formats a 32-byte secret as 43 characters of base64url. */
export function formatSecret(secret: Uint8Array): string {
  if (secret.length !== SECRET_BYTES) throw new RangeError(`a secret has ${SECRET_BYTES} bytes, not ${secret.length}`);
  return Buffer.from(secret).toString('base64url');
}

/**
 * Parses a seed address: "host:port", "host", "[::1]:port" or "[::1]". The port defaults to 10000. Throws MemDbError
 * `bad-request`.
 */
export function parseSeed(text: string): Seed {
  const match = /^(?:\[([0-9A-Fa-f:.]+(?:%[\w.-]+)?)\]|([^\s:[\]]+))(?::(\d{1,5}))?$/.exec(text);
  if (match === null) {
    throw badUrlError(`${JSON.stringify(text)} is no host:port. IPv6 addresses go in brackets: [::1]:${DEFAULT_PORT}.`);
  }
  const port = match[3] === undefined ? DEFAULT_PORT : Number(match[3]);
  if (port < 1 || port > 65_535) throw badUrlError(`The port in ${JSON.stringify(text)} must be 1 to 65535.`);
  return { host: match[1] ?? match[2], port };
}

/** The inverse of `parseSeed`, with the port always written. */
export function formatSeed(seed: Seed): string {
  return `${seed.host.includes(':') ? `[${seed.host}]` : seed.host}:${seed.port}`;
}

interface UrlParameters {
  timeoutMs?: number;
  consistency?: keyof typeof Consistency;
  zone?: string;
  keyPrefix?: string;
  tls?: boolean;
  caFile?: string;
}

function parseParameters(query: string): UrlParameters {
  const parameters: UrlParameters = {};
  const seen = new Set<string>();
  for (const part of query === '' ? [] : query.split('&')) {
    const equals = part.indexOf('=');
    const name = equals < 0 ? part : part.slice(0, equals);
    const value = equals < 0 ? '' : part.slice(equals + 1);
    if (seen.has(name)) throw badUrlError(`The URL sets ${name} twice.`);
    seen.add(name);
    switch (name) {
      case 'timeout': {
        const timeoutMs = /^\d{1,10}$/.test(value) ? Number(value) : 0;
        if (timeoutMs < 1 || timeoutMs > TIMEOUT_MS_MAX) {
          throw badUrlError('timeout in the URL must be a whole number of milliseconds, at least 1: timeout=2000.');
        }
        parameters.timeoutMs = timeoutMs;
        break;
      }
      case 'consistency':
        if (!isConsistencyName(value)) {
          throw badUrlError(`consistency in the URL must be one of ${Object.keys(Consistency).join(', ')}.`);
        }
        parameters.consistency = value;
        break;
      case 'zone':
        parameters.zone = percentDecode(value, 'zone');
        if (value === '')
          throw badUrlError('zone in the URL must be the name of a zone, as in node.zone: zone=eu-west-1a.');
        break;
      case 'keyPrefix':
        parameters.keyPrefix = percentDecode(value, 'keyPrefix');
        break;
      case 'tls':
        if (value !== 'true' && value !== 'false') throw badUrlError('tls in the URL must be true or false.');
        parameters.tls = value === 'true';
        break;
      case 'ca':
        parameters.caFile = decodePath(value);
        break;
      default:
        throw badUrlError(
          `The URL has the unknown parameter ${JSON.stringify(name)}; known are timeout, consistency, zone, keyPrefix, tls and ca.`,
        );
    }
  }
  if (parameters.caFile !== undefined) {
    if (parameters.tls === false) throw badUrlError('The URL names a ca and says tls=false: leave out one of them.');
    parameters.tls = true;
  }
  return parameters;
}

/** Decodes the `ca` path, which is percent-encoded so that it may hold any character. */
function decodePath(text: string): string {
  try {
    const path = decodeURIComponent(text);
    if (path !== '' && !path.includes('\0')) return path;
  } catch (error) {
    if (!(error instanceof URIError)) throw error;
  }
  throw badUrlError('ca in the URL must be the path of a file, percent-encoded: ca=/etc/memdb/ca.pem.');
}

function isConsistencyName(text: string): text is keyof typeof Consistency {
  return Object.hasOwn(Consistency, text);
}

/** The inverse of `parseUrl`. The result contains the secret. */
export function formatUrl(url: ConnectionUrl): string {
  const parameters: string[] = [];
  if (url.timeoutMs !== undefined) parameters.push(`timeout=${url.timeoutMs}`);
  if (url.consistency !== undefined) parameters.push(`consistency=${url.consistency}`);
  if (url.zone !== undefined) parameters.push(`zone=${encodeURIComponent(url.zone)}`);
  if (url.keyPrefix !== undefined)
    parameters.push(`keyPrefix=${encodeURIComponent(url.keyPrefix).replaceAll('%3A', ':')}`);
  if (url.tls !== undefined) parameters.push(`tls=${url.tls}`);
  if (url.caFile !== undefined) parameters.push(`ca=${encodeURIComponent(url.caFile).replaceAll('%2F', '/')}`);
  const query = parameters.length === 0 ? '' : `?${parameters.join('&')}`;
  return `memdb://${url.keyId}:${formatSecret(url.secret)}@${url.seeds.map(formatSeed).join(',')}/${query}`;
}

function badUrlError(message: string): MemDbError {
  return new MemDbError('bad-request', message);
}

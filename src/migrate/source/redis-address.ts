import { formatAddress } from '../../ports/address.js';
import type { DialedAddress, DialedTls } from '../../ports/dial.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';

/** The connection parameters of one Redis server. */
export interface RedisAddress extends DialedAddress {
  readonly db: number;
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  /** How long the server may be silent while an answer is due. */
  readonly timeoutMs: number;
}

export interface AddressOptions {
  /** The password to use if the URL contains none. */
  readonly password: string | undefined;
  readonly timeoutMs: number;
  readonly readFile: (path: string) => Uint8Array;
  /** Is told of each part of the URL that has no effect. */
  readonly onNote: (text: string) => void;
}

/** Each parameter with its names in the URLs of common clients, without case and punctuation. */
const PARAMETERS = {
  db: ['db', 'database', 'defaultdatabase'],
  username: ['username', 'user'],
  password: ['password', 'pass', 'auth'],
  tls: ['tls', 'ssl'],
  ca: ['ca', 'cacert', 'sslcacerts'],
  cert: ['cert', 'sslcertfile'],
  key: ['key', 'sslkeyfile'],
  name: ['servername', 'sni', 'sslhost'],
  verifies: ['sslcertreqs', 'verifypeer'],
  verifiesName: ['sslcheckhostname'],
  insecure: ['insecure', 'skipverify'],
} as const;
type Parameter = keyof typeof PARAMETERS;
type UrlParameters = Partial<Record<Parameter, string>>;

const TLS_SCHEME = /^(rediss|valkeys|tls|ssl|redis\+(tls|ssl))$/;
const SOCKET_SCHEME = /^(unix|(redis|valkey)[+-](unix|socket))$/;

/** No message repeats the URL, which may hold a password. */
function refuse(message: string): never {
  throw new CliError('usage', ExitCode.usage, message);
}

/** Parses `redis://user:password@host:port/database?ca=FILE`, and the other forms that `memdb import --help` lists. */
export function parseRedisUrl(text: string, options: AddressOptions): RedisAddress {
  const { scheme, url, pairs } = splitUrl(text.trim());
  const path = SOCKET_SCHEME.test(scheme) ? decodePercentEscapes(url.pathname) : undefined;
  const given = parametersOf(
    [
      ...Object.entries({
        username: decodePercentEscapes(url.username),
        password: decodePercentEscapes(url.password),
        db: path === undefined ? url.pathname.replaceAll('/', '') : '',
        tls: TLS_SCHEME.test(scheme) ? 'true' : '',
        insecure: url.hash === '' ? '' : 'true',
      }).filter(([, value]) => value !== ''),
      ...pairs,
    ],
    options,
  );
  if (!/^\d{0,9}$/.test(given.db ?? ''))
    refuse('the database in the URL must be a whole number, as in redis://localhost:6379/0');
  return {
    host: url.hostname.replace(/^\[(.*)\]$/, '$1'),
    port: Number(url.port || 6379),
    ...(path !== undefined && { path }),
    db: Number(given.db ?? 0),
    username: given.username || undefined,
    password: given.password || options.password || undefined,
    tls: tlsOf(given, options),
    timeoutMs: options.timeoutMs,
  };
}

/**
 * An address without its credentials and its parameters, any of which may be a secret. Undefined if the text has none, or is no
 * address of a Redis.
 */
export function withoutRedisSecrets(text: string): string | undefined {
  try {
    const { scheme, url, pairs } = splitUrl(text.trim());
    const credentials = url.username + url.password === '' ? '' : '*@';
    if (credentials === '' && pairs.length === 0) return undefined;
    return `${scheme}://${credentials}${SOCKET_SCHEME.test(scheme) ? '' : url.host}${url.pathname}${pairs.length === 0 ? '' : '?*'}`;
  } catch (error) {
    if (error instanceof CliError) return undefined;
    throw error;
  }
}

function splitUrl(text: string): { scheme: string; url: URL; pairs: (readonly string[])[] } {
  const [head = '', written] = /^([a-z][a-z+-]*):(?:\/\/|(?=\/))/i.exec(text) ?? [];
  const scheme = written?.toLowerCase() ?? (text.startsWith('/') ? 'unix' : 'redis');
  if (scheme.includes('sentinel'))
    refuse(
      'this is the URL of a Sentinel. Give that of its primary; with redis://SENTINEL:26379 this command names it',
    );
  const isSocket = SOCKET_SCHEME.test(scheme);
  // StackExchange.Redis and Azure write host:port,name=value,…
  const [rest, ...settings] = /^[^/@,]+,\s*\w+=/.test(text) ? text.split(',') : [text.slice(head.length)];
  const url = URL.parse(`redis://${rest.replace(/^([^/]*@)?(?=\/|:\d+(?:\/\d*)?$)/, '$1localhost')}`);
  const isKnown = isSocket || TLS_SCHEME.test(scheme) || /^(redis|valkey|tcp)$/.test(scheme);
  if (!isKnown || !url?.hostname || !(isSocket || /^\/?\d*\/?$/.test(url.pathname)) || !/^(#insecure)?$/.test(url.hash))
    refuse(
      'give the address of a running Redis or Valkey, such as redis://localhost:6379/0. A password with characters like / or # is best put into the variable REDISCLI_AUTH',
    );
  // A plus in a path is no space.
  const query = new URLSearchParams(url.search.replaceAll('+', '%2B'));
  return { scheme, url, pairs: [...query, ...settings.map((one) => one.trim().split(/=(.*)/s))] };
}

function parametersOf(pairs: readonly (readonly string[])[], { onNote }: AddressOptions): UrlParameters {
  const given: UrlParameters = {};
  for (const [name, text = ''] of pairs) {
    const plain = name.toLowerCase().replaceAll(/[_-]/g, '');
    const parameter = (Object.keys(PARAMETERS) as Parameter[]).find((one) =>
      PARAMETERS[one].some((alias) => alias === plain),
    );
    const value = parameter === 'tls' ? `${flagOf(text)}` : text;
    if (parameter === undefined) onNote(`the parameter ${JSON.stringify(name)} of the URL has no effect here`);
    else if ((given[parameter] ?? value) !== value)
      refuse(`the URL gives ${JSON.stringify(name)} twice, with different values: keep one`);
    else given[parameter] = value;
  }
  return given;
}

function flagOf(text: string | undefined): boolean | undefined {
  if (text === undefined) return undefined;
  if (/^(|true|1|yes|on|full|(cert_)?(required|optional))$/i.test(text)) return true;
  return /^(false|0|no|off|(cert_)?none)$/i.test(text)
    ? false
    : refuse('a parameter of the URL that concerns TLS must be true or false');
}

function tlsOf(given: UrlParameters, { readFile }: AddressOptions): DialedTls | undefined {
  const files = (['ca', 'cert', 'key'] as const).flatMap((name) => {
    const path = given[name];
    return path === undefined ? [] : [[name, Buffer.from(readFile(path))] as const];
  });
  const tls: DialedTls = {
    ...Object.fromEntries(files),
    ...(given.name !== undefined && { name: given.name }),
    ...(flagOf(given.verifiesName) === false && { unchecked: 'name' }),
    ...((flagOf(given.verifies) === false || flagOf(given.insecure)) && { unchecked: 'all' }),
  };
  if (flagOf(given.tls) ?? files.length > 0) return tls;
  return Object.keys(tls).length === 0
    ? undefined
    : refuse('the URL has parameters for TLS, and does not use TLS: begin it with rediss://');
}

/** A server that the source has named. Its certificate may be for the name in the URL. */
export function otherServer(first: RedisAddress, host: string, port: number): RedisAddress {
  return { ...first, host, port, path: undefined, tls: first.tls && { name: first.host, ...first.tls } };
}

export function nameOfServer(address: RedisAddress): string {
  return address.path ?? formatAddress(address);
}

/** Decodes percent escapes. A `%` that begins no escape is kept. */
function decodePercentEscapes(text: string): string {
  return decodeURIComponent(text.replaceAll(/%(?![0-9a-f]{2})/gi, '%25'));
}

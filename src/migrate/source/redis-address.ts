import type { DialedAddress } from '../../ports/dial.js';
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
}

/** The parameters of a URL that name files for TLS. */
const TLS_FILES = ['ca', 'cert', 'key'] as const;

/** Parses `redis://user:password@host:port/database?ca=FILE`, the same with `rediss://`, or a host alone. */
export function parseRedisUrl(text: string, options: AddressOptions): RedisAddress {
  const url = URL.parse(text);
  const parsed = url !== null && /^(rediss?|valkeys?):$/.test(url.protocol) ? url : URL.parse(`redis://${text}`);
  if (parsed === null || parsed.hostname === '' || !/^\/?\d*$/.test(parsed.pathname) || parsed.hash !== '') {
    // The message omits the URL, which may hold a password.
    const message =
      'give the address of a running Redis or Valkey, such as redis://localhost:6379/0. A password with characters like / or # is best put into the variable REDISCLI_AUTH';
    throw new CliError('usage', ExitCode.usage, message);
  }
  const { hostname, port, pathname, username, password, protocol, search } = parsed;
  // A plus in a path is no space.
  const parameters = new URLSearchParams(search.replaceAll('+', '%2B'));
  const files = TLS_FILES.flatMap((name) => {
    const path = parameters.get(name);
    return path === null ? [] : [[name, Buffer.from(options.readFile(path))] as const];
  });
  const usesTls = /^(rediss|valkeys):$/.test(protocol) || files.length > 0;
  return {
    host: hostname.replace(/^\[(.*)\]$/, '$1'),
    port: Number(port || 6379),
    db: Number(pathname.slice(1)),
    username: decodePercentEscapes(username) || undefined,
    password: decodePercentEscapes(password) || options.password || undefined,
    tls: usesTls ? Object.fromEntries(files) : undefined,
    timeoutMs: options.timeoutMs,
  };
}

/** Decodes percent escapes. A `%` that begins no escape is kept. */
function decodePercentEscapes(text: string): string {
  return decodeURIComponent(text.replaceAll(/%(?![0-9a-f]{2})/gi, '%25'));
}

import { formatDurationMs } from '@memdb/protocol';
import { Redis } from 'ioredis';
import { escapeControlCharacters } from '../../model/control-characters.js';
import { CliError, ExitCode, messageOf } from '../../terminal/cli-error.js';

/** The connection parameters of one Redis server. */
export interface RedisAddress {
  readonly host: string;
  readonly port: number;
  readonly db: number;
  readonly username?: string;
  readonly password?: string;
  readonly usesTls: boolean;
  /** How long the server may be silent while an answer is due. */
  readonly timeoutMs: number;
}

export function parseRedisUrl(text: string): Omit<RedisAddress, 'timeoutMs'> {
  const url = URL.parse(text);
  const parsed = url !== null && /^(rediss?|valkeys?):$/.test(url.protocol) ? url : URL.parse(`redis://${text}`);
  if (parsed === null || parsed.hostname === '' || !/^\/?\d*$/.test(parsed.pathname) || parsed.hash !== '') {
    // The message omits the URL, which may hold a password.
    const message =
      '--from takes the address of a running Redis or Valkey, such as redis://localhost:6379/0. A password with characters like / or # is best put into the variable REDISCLI_AUTH';
    throw new CliError('usage', ExitCode.usage, message);
  }
  const { hostname, port, pathname, username, password, protocol } = parsed;
  return {
    host: hostname.replace(/^\[(.*)\]$/, '$1'),
    port: Number(port || 6379),
    db: Number(pathname.slice(1)),
    ...(username === '' ? {} : { username: decodePercentEscapes(username) }),
    ...(password === '' ? {} : { password: decodePercentEscapes(password) }),
    usesTls: /^(rediss|valkeys):$/.test(protocol),
  };
}

/** Decodes percent escapes. A `%` that begins no escape is kept. */
function decodePercentEscapes(text: string): string {
  return decodeURIComponent(text.replaceAll(/%(?![0-9a-f]{2})/gi, '%25'));
}

/** Opens a connection to a Redis server and yields what `read` reads from it. Failures are rethrown with advice. */
export async function* withRedis<Item>(
  address: RedisAddress,
  read: (redis: Redis) => AsyncIterable<Item>,
): AsyncGenerator<Item, void, undefined> {
  const { db, usesTls, timeoutMs, ...server } = address;
  const redis = new Redis({
    ...server,
    // Node.js sends SNI only if `servername` is set, and an IP address is not a valid server name.
    ...(usesTls ? { tls: /^[\d.]+$|:/.test(server.host) ? {} : { servername: server.host } } : {}),
    connectTimeout: timeoutMs,
    socketTimeout: timeoutMs,
    lazyConnect: true,
    // The ready check needs INFO, and waits silently.
    enableReadyCheck: false,
    // No reconnects: an interrupted run is repeated as a whole, and reconnecting would only hide the failure.
    retryStrategy: () => null,
    maxRetriesPerRequest: 0,
  });
  /** Why the connection ended. Commands only learn that it did. */
  let cause: unknown;
  redis.on('error', (error: unknown) => {
    cause ??= error;
  });
  try {
    await redis.connect();
    // With its `db` option, ioredis would silently use database 0 if the database does not exist.
    if (db !== 0) await redis.select(db);
    yield* read(redis);
  } catch (error) {
    throw error instanceof CliError ? error : redisErrorWithAdvice(cause ?? error, address);
  } finally {
    redis.disconnect();
  }
}

/** Whether a Redis error means that the server has no such command, or that the user may not run it. */
export function isCommandUnavailable(error: unknown): boolean {
  return /^NOPERM|^ERR unknown command/.test(messageOf(error));
}

function redisErrorWithAdvice(error: unknown, address: RedisAddress): CliError {
  const { host, port, usesTls, timeoutMs, username = 'default' } = address;
  // An error for several addresses of one name has no message of its own.
  let text = error instanceof AggregateError ? error.errors.map(messageOf).join(', ') : messageOf(error);
  const otherScheme = usesTls ? 'If it speaks no TLS, use redis://' : 'If it speaks TLS, use rediss://';
  if (/^NOAUTH|^WRONGPASS|invalid password/i.test(text)) {
    text += '. Put the password into the variable REDISCLI_AUTH, or into the URL as redis://user:password@host';
  } else if (text.startsWith('NOPERM')) {
    text += `. Let the user read, with ACL SETUSER ${username} ~* +@read +select +cluster|slots +cluster|nodes`;
  } else if (/^(MOVED|ASK|CLUSTERDOWN)/.test(text)) {
    text += '. The Redis Cluster is moving slots: import again when it is done';
  } else if (/^Socket timeout|ETIMEDOUT/.test(text)) {
    text = `it was silent for ${formatDurationMs(timeoutMs)}. If it is only slow, give a longer --timeout. ${otherScheme}`;
  } else if (/self.signed certificate|unable to (verify|get local issuer)/.test(text)) {
    text += '. Name the file with the certificate of its authority in the variable NODE_EXTRA_CA_CERTS';
  }
  return new CliError(
    'source-failed',
    ExitCode.failed,
    escapeControlCharacters(`the Redis at ${host}:${port} failed: ${text}`),
    error,
  );
}

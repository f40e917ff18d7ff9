import { byteText, textBytes } from '@memdb/protocol';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { errorOf, listOf, textOf } from '../replies.js';
import type { RedisConnection } from '../source/redis-connection.js';
import type { SourceCommand } from './feed.js';

/** Asks a source for the keys of the commands that MemDB does not know. */
export class SourceKeys {
  /** By command: the position of its one key; null if the source must be asked each time. */
  readonly #positions: Map<string, number | null> = new Map();

  /** Rejects with SourceError if the connection fails, and with CliError if the source does not tell. */
  async of(command: SourceCommand, redis: RedisConnection): Promise<readonly Uint8Array[]> {
    const { name, args } = command;
    if (!this.#positions.has(name)) {
      const [row] = listOf(await redis.attempt(['command', 'info', name]));
      const [, , flags, first, last] = listOf(row);
      const isFixed = Number(first) > 0 && first === last && !listOf(flags).map(textOf).includes('movablekeys');
      this.#positions.set(name, isFixed ? Number(first) : null);
    }
    const position = this.#positions.get(name);
    if (typeof position === 'number') return [args[position - 1]];
    const keys = await redis.attempt(['command', 'getkeys', name, ...args]);
    const error = errorOf(keys);
    if (error === undefined || /no key arg/i.test(error)) return listOf(keys).map((key) => textBytes(textOf(key)));
    const rule = `ACL SETUSER ${redis.address.username ?? 'default'} +command`;
    throw unfollowable(
      command,
      `MemDB lacks it, and the source does not name its keys (${error}); allow that with ${rule}`,
    );
  }
}

export function unfollowable({ name, args }: SourceCommand, reason: string): CliError {
  const first = args.length === 0 ? '' : ` ${JSON.stringify(byteText(args[0].subarray(0, 60)))}`;
  return new CliError(
    'cannot-follow',
    ExitCode.failed,
    `the source has run ${name.toUpperCase()}${first}, which cannot be followed: ${reason}`,
  );
}

import { createHmac } from 'node:crypto';
import type { Credentials } from './jobs.js';
import type { Opening } from './load-connection.js';

/** The password that belongs to a client key (docs/reference/redis.md). */
export function redisPassword({ secret }: Credentials): string {
  return createHmac('sha256', Buffer.from(secret, 'base64url')).update('memdb redis password').digest('base64url');
}

/** Says the password. */
export class RedisOpening implements Opening {
  private readonly password: string;

  constructor(credentials: Credentials) {
    this.password = redisPassword(credentials);
  }

  start(): Uint8Array {
    return Buffer.from(`AUTH ${this.password}\r\n`);
  }

  receive(bytes: Buffer): { send: Uint8Array | undefined; done: boolean } {
    const answer = bytes.toString('latin1');
    if (!answer.startsWith('+OK')) throw new Error(`the server refuses the password: ${answer}`);
    return { send: undefined, done: true };
  }
}

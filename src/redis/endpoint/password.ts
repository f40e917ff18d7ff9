import { createHmac, timingSafeEqual } from 'node:crypto';
import type { Rights } from '../../model/rights.js';
import { isSameSecret } from '../../model/same-secret.js';

/** A shared secret that authenticates clients, as opposed to nodes or administrators, and its id. */
export interface ClientKey {
  readonly id: string;
  readonly secret: Uint8Array;
  /** Undefined if the key may do everything. */
  readonly rights?: Rights | undefined;
}

/** The time that a client has to authenticate. */
export const AUTH_TIMEOUT_MS = 10_000;

const PASSWORD_HMAC_LABEL = 'memdb redis password';

/** Derives the Redis password from a client's authentication secret. The password does not reveal the secret. */
export function redisPassword(secret: Uint8Array): string {
  return createHmac('sha256', secret).update(PASSWORD_HMAC_LABEL).digest('base64url');
}

/** A key as it is configured now, with its current rights; undefined if it was removed or has another secret. */
export function currentKey({ id, secret }: ClientKey, keys: readonly ClientKey[]): ClientKey | undefined {
  return keys.find((key) => key.id === id && isSameSecret(key.secret, secret));
}

/** Whether an authentication key is still among the configured `keys`, with the same secret. */
export function isKeyStillConfigured(key: ClientKey, keys: readonly ClientKey[]): boolean {
  return currentKey(key, keys) !== undefined;
}

/** Finds the key that has this password. Without `id` any key may match, for clients that send no user name. */
export function keyOfPassword(
  keys: readonly ClientKey[],
  id: string | undefined,
  password: string,
): ClientKey | undefined {
  const args = Buffer.from(password);
  return keys.find((key) => {
    const expected = Buffer.from(redisPassword(key.secret));
    const isEqual = args.length === expected.length && timingSafeEqual(args, expected);
    return isEqual && (id === undefined || id === key.id);
  });
}

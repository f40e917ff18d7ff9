import { type Address, formatAddress } from '../config/address.js';
import type { SharedKey } from '../config/key-ring.js';
import { PARTITIONED_DATABASES } from '../model/database-prefix.js';
import { redisPassword } from '../redis/endpoint/password.js';

/** The URL with which a Redis client logs in as `key`. */
export function redisUrl(key: SharedKey, address: Address, isEncrypted: boolean): string {
  const scheme = isEncrypted ? 'rediss' : 'redis';
  return `${scheme}://${key.id}:${redisPassword(key.secret)}@${formatAddress(address)}`;
}

/** The first atomic database. */
export const ATOMIC_DATABASE: number = PARTITIONED_DATABASES;

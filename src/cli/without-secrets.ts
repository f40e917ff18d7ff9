import { withoutRedisSecrets } from '../migrate/source/redis-address.js';

/** From the scheme of a URL to its last `@`, since a password may have more of them. A `memdb://` URL has its secret nowhere else. */
const CREDENTIALS = /:\/\/.*@/s;

/** A word of the command line as others may see it. Every word is judged by its form, whichever option it belongs to. */
export function withoutSecrets(word: string): string {
  const [option = ''] = /^--[\w-]+=/.exec(word) ?? [];
  const value = word.slice(option.length);
  return option + (withoutRedisSecrets(value) ?? value.replace(CREDENTIALS, '://*@'));
}

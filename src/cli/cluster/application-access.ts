import { join } from 'node:path';
import type { Client } from '@memdb/client';
import { parseUrl } from '@memdb/protocol';
import { parseKeys } from '../../config/key-ring.js';
import { savedText } from '../../config/saved-text.js';
import { isSameSecret } from '../../model/same-secret.js';
import { SystemRandom } from '../../platform/process/system-random.js';
import { Applications, type WithUrls } from '../../provisioning/applications.js';
import type { CliIo } from '../../terminal/cli-io.js';
import { shellWord } from '../../terminal/text-table.js';
import { defaultDataDirectory, keysFileName } from './cluster-file.js';
import { readInstalledNode } from './installed-node.js';

const TIMEOUT_MS = 10_000;

/** The applications of the cluster at `url`. Their secrets derive from the keys file on this machine that has the URL's access key. */
export function applicationsAt(url: string, client: Client, io: CliIo, timeoutMs: number = TIMEOUT_MS): Applications {
  const { keyId, secret, tls, caFile } = parseUrl(url);
  const root = (): Uint8Array | undefined => {
    const devFile = join(defaultDataDirectory, keysFileName);
    const bytes = io.readFileIfExists(devFile);
    const dev = bytes && parseKeys(devFile, savedText(bytes));
    const isOfDev = isSameSecret(dev?.secret('admin', keyId) ?? dev?.secret('client', keyId), secret);
    return (isOfDev ? dev : readInstalledNode(io, 'use the manager')?.keys)?.preferred('apps')?.secret;
  };
  return new Applications({
    ...{ client, root, timeoutMs },
    security: { ...(tls && { tls }), ...(caFile !== undefined && { caFile }) },
    random: new SystemRandom(),
    nowMs: () => io.nowMs(),
    pause: (ms) => io.pause(ms),
  });
}

/** The URLs of an application, as lines of an environment file. */
export function urlLines({ clientUrl, redisUrl }: Pick<WithUrls, 'clientUrl' | 'redisUrl'>): string {
  return `MEMDB_URL=${shellWord(clientUrl)}\n${redisUrl === null ? '' : `REDIS_URL=${shellWord(redisUrl)}\n`}`;
}

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createAuthority, issueCertificate } from '../../src/platform/network/certificate-authority.js';
import type { Children } from '../children.js';

/** The settings with which nodes on loopback speak TLS. `tls.ca` is also what their clients must trust. */
export async function tlsSettings(children: Children): Promise<Record<'tls.ca' | 'tls.cert' | 'tls.key', string>> {
  const directory = children.makeDirectory('tls');
  const authority = await createAuthority('bench', Date.now());
  const { cert, key } = await issueCertificate(authority, ['127.0.0.1'], Date.now());
  const fileWith = (name: string, text: string): string => {
    writeFileSync(join(directory, name), text, { mode: 0o600 });
    return join(directory, name);
  };
  return {
    'tls.ca': fileWith('ca', authority.cert),
    'tls.cert': fileWith('cert', cert),
    'tls.key': fileWith('key', key),
  };
}

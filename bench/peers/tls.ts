import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import type { Children } from '../children.js';

/** The settings with which nodes on loopback speak TLS. The certificate signs itself, so clients must trust `tls.ca`. */
export function tlsSettings(children: Children): Record<'tls.ca' | 'tls.cert' | 'tls.key', string> {
  const directory = children.makeDirectory('tls');
  const [cert, key] = [join(directory, 'cert.pem'), join(directory, 'key.pem')];
  const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 90 -subj /CN=bench';
  const words = [...request.split(' '), '-addext', 'subjectAltName=IP:127.0.0.1', '-keyout', key, '-out', cert];
  execFileSync('openssl', words, { stdio: 'pipe' });
  return { 'tls.ca': cert, 'tls.cert': cert, 'tls.key': key };
}

import { X509Certificate } from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import tls from 'node:tls';
import test from 'ava';
import { createAuthority, issueCertificate } from '../../src/platform/network/certificate-authority.js';
import { checkHost } from '../../src/platform/network/host-check.js';

test('an IPv6 address is matched, also where Node.js matches none', async (t) => {
  const { cert } = await issueCertificate(await createAuthority('test', 0), ['fd00::1'], 0);
  const certificate = new X509Certificate(cert).toLegacyObject();
  Object.assign(tls, { checkServerIdentity: () => new Error('no match') });
  syncBuiltinESMExports();
  t.deepEqual(
    ['fd00::1', 'FD00:0::1', 'fd00::2'].map((host) => checkHost(host, certificate)?.message),
    [undefined, undefined, 'no match'],
  );
});

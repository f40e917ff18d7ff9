import test from 'ava';
import { certificateFaults, objectionToRenewal } from '../../src/platform/network/certificate-checks.js';
import { TlsCredentials, TlsTextError } from '../../src/platform/network/tls-credentials.js';
import { lacksPrograms } from '../harness/support/optional-programs.js';
import { TlsAuthority } from '../harness/support/tls-authority.js';
import type { Pair } from '../harness/support/tls-pair.js';

const DAY_MS = 86_400_000;

test('a renewed certificate is refused exactly if it would lock somebody out', async (t) => {
  if (lacksPrograms(t, 'openssl')) return;
  const [own, stranger] = await Promise.all(['own', 'stranger'].map(TlsAuthority.make));
  if (own === undefined || stranger === undefined) return t.fail('openssl has made no authority');
  const load = (pair: Pair) => new TlsCredentials({ ...pair, ca: own.cert });
  const good = await own.issue('good');
  const judge = async (next: Pair, current = good, hosts = ['127.0.0.1']) =>
    (await objectionToRenewal(load(current), load(next), hosts, Date.now())) ?? 'taken';

  const expired = await own.issue('expired', { days: 0 });
  const elsewhere = await own.issue('elsewhere', { subjectAltName: 'DNS:db.example.com' });
  const untrusted = await stranger.issue('untrusted');
  t.regex(await judge(expired), /^expired at/);
  t.regex(await judge(elsewhere), /^does not name 127.0.0.1, .* but db.example.com/);
  t.regex(await judge(elsewhere, good, ['0.0.0.0']), /^names db.example.com instead of 127.0.0.1/);
  t.regex(await judge(untrusted), /^is not trusted/);
  t.regex(await judge(await own.issue('client', { extensions: 'extendedKeyUsage=clientAuth' })), /purpose/);

  const middle = await own.intermediate('middle', 1);
  const leaf = await middle.issue('leaf');
  const chain = { ...leaf, cert: leaf.cert + middle.cert };
  t.regex(await judge(leaf), /^is not trusted/);
  t.is(await judge(chain), 'taken');
  t.true(load(chain).expiresMs <= Date.now() + DAY_MS, 'the intermediate ends first');
  t.throws(() => load({ ...chain, cert: chain.cert.slice(0, -100) }), { instanceOf: TlsTextError });

  t.is(await judge(await stranger.issue('renewed'), untrusted), 'taken');
  t.is(await judge(await own.issue('all', { subjectAltName: 'DNS:*.example.com' }), elsewhere), 'taken');
  t.is(await judge(good, elsewhere), 'taken');
  t.is(await judge(untrusted, expired), 'taken');
  t.like(await certificateFaults(load(good), [], Date.now() - DAY_MS), [{ kind: 'dates' }]);
});

import {
  type ConnectionUrl,
  formatSecret,
  formatSeed,
  formatUrl,
  MemDbError,
  parseSecret,
  parseSeed,
  parseUrl,
} from '@memdb/protocol';
import test from 'ava';

const secret = Uint8Array.from({ length: 32 }, (_, index) => 255 - index);
const text = formatSecret(secret);

test('a connection URL holds the key, seeds and options', (t) => {
  t.deepEqual(
    parseUrl(
      `memdb://app:${text}@10.0.0.1:10000,node-2.example:10001,[::1]:7/?timeout=2000&consistency=quorum&tls=true`,
    ),
    {
      keyId: 'app',
      secret,
      seeds: [
        { host: '10.0.0.1', port: 10_000 },
        { host: 'node-2.example', port: 10_001 },
        { host: '::1', port: 7 },
      ],
      timeoutMs: 2000,
      consistency: 'quorum',
      tls: true,
    },
  );
});

test('a connection URL may omit its options, trailing slash and port', (t) => {
  const seeds = [{ host: 'h', port: 10_000 }];
  for (const end of ['h', 'h:10000', 'h/', 'h:10000/?', 'h?']) {
    t.deepEqual(parseUrl(`memdb://app:${text}@${end}`), { keyId: 'app', secret, seeds });
  }
  t.is(parseUrl(`memdb://app:${text}@h?tls=false`).tls, false);
});

test('a URL is accepted with quotes, whitespace, percent-encoding and any encoding of the secret', (t) => {
  const wanted = parseUrl(`memdb://app:${text}@h:1,g:2/`);
  const encoded = (part: string): string => Buffer.from(part).toString('hex').replace(/../g, '%$&');
  const plain = Buffer.from(secret).toString('base64');
  t.regex(plain, /[+/].*=$/);
  for (const url of [
    `memdb://app:${text}@h:1,g:2/\r\n`,
    ` "memdb://app:${text}@h:1,g:2/" `,
    `'memdb://app:${text}@h:1,g:2/'`,
    `MEMDB://app:${text}@h:1, g:2`,
    `memdb://${encoded('app')}:${encoded(text)}@h:1,g:2`,
    `memdb://app:${plain}@h:1,g:2`,
    `memdb://app:${encodeURIComponent(plain)}@h:1,g:2`,
    `memdb://app:${Buffer.from(secret).toString('hex')}@h:1,g:2`,
  ]) {
    t.deepEqual(parseUrl(url), wanted, url);
  }
  t.is(parseUrl(`memdb://app:${text}@[fe80::1%25eth0]:1`).seeds[0]?.host, 'fe80::1%eth0');
});

test('a CA file in a URL implies TLS', (t) => {
  const url = parseUrl(`memdb://app:${text}@h?ca=/etc/memdb/my%20ca%26co.pem`);
  t.is(url.tls, true);
  t.is(url.caFile, '/etc/memdb/my ca&co.pem');
});

test('a formatted URL round-trips', (t) => {
  const urls: readonly ConnectionUrl[] = [
    { keyId: 'a.b-c_D', secret, seeds: [{ host: '::1', port: 1 }] },
    {
      keyId: 'x',
      secret: new Uint8Array(32),
      seeds: [
        { host: 'a', port: 65_535 },
        { host: 'fe80::1%eth0', port: 2 },
      ],
      timeoutMs: 1,
      consistency: 'serial',
      tls: false,
    },
    { keyId: 'x', secret, seeds: [{ host: 'a', port: 1 }], tls: true, caFile: '/a b/ü&=%?#.pem' },
  ];
  for (const url of urls) t.deepEqual(parseUrl(formatUrl(url)), url);
});

const wrong: readonly (readonly [url: string, says: RegExp])[] = [
  ['', /must have the form memdb:\/\/KEYID:SECRET@host:port/],
  ['http://app:x@h', /must have the form/],
  [`memdb://app:${text}@h:1/path`, /must have the form/],
  ['memdb://h:10000', /must have the form/],
  ['memdb://app@h:1', /names no secret.*memdb keygen/],
  [`memdb://:${text}@h:1`, /key id/],
  [`memdb://a%20b:${text}@h:1`, /key id/],
  ['memdb://app:short@h:1', /32 bytes in base64url, 43 characters; this one has 5.*memdb keygen/],
  [`memdb://app:${text.slice(1)}@h:1`, /43 characters/],
  [`memdb://app:%zz${text}@h:1`, /secret in the URL has a percent sign/],
  [`memdb://app:${text}@`, /no host:port/],
  [`memdb://app:${text}@h:1,,g:2`, /no host:port/],
  [`memdb://app:${text}@::1:10000`, /brackets/],
  [`memdb://app:${text}@h:0`, /1 to 65535/],
  [`memdb://app:${text}@h:65536`, /1 to 65535/],
  [`memdb://app:${text}@h:1/?timeout=2s`, /timeout.*milliseconds/],
  [`memdb://app:${text}@h:1/?timeout=0`, /timeout.*at least 1/],
  [`memdb://app:${text}@h:1/?consistency=most`, /one, quorum, all, serial/],
  [`memdb://app:${text}@h:1/?consistency=toString`, /one, quorum, all, serial/],
  [`memdb://app:${text}@h:1/?tls`, /true or false/],
  [`memdb://app:${text}@h:1/?retries=3`, /"retries"; known are timeout, consistency, zone, keyPrefix, tls and ca/],
  [`memdb://app:${text}@h:1/?tls=false&ca=ca.pem`, /leave out one of them/],
  [`memdb://app:${text}@h:1/?ca=`, /path of a file/],
  [`memdb://app:${text}@h:1/?ca=%zz`, /percent-encoded/],
  [`memdb://app:${text}@h:1/?tls=true&tls=true`, /tls twice/],
];

for (const [url, says] of wrong) {
  test(`the error for an invalid URL says what to change: ${url.replace(text, 'SECRET').replace(text.slice(1), 'SECRE')}`, (t) => {
    const error = t.throws(() => parseUrl(url), { instanceOf: MemDbError, message: says });
    t.is(error?.code, 'bad-request');
    t.is(error?.outcome, 'not-applied');
    t.false(error?.message.includes(text.slice(1)), 'the secret is not repeated');
  });
}

test('secrets and seeds can be parsed and formatted on their own', (t) => {
  t.deepEqual(parseSecret(text), secret);
  t.is(text.length, 43);
  t.throws(() => formatSecret(new Uint8Array(31)), { instanceOf: RangeError });
  t.is(formatSeed(parseSeed('[::1]')), '[::1]:10000');
  t.is(formatSeed(parseSeed('localhost:5')), 'localhost:5');
});

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import test, { type ExecutionContext } from 'ava';
import { openS3Store } from '../../src/platform/network/s3-store.js';
import { temporaryDirectory } from '../system/e2e/memdb-process.js';
import { loopbackEnvironment, S3_CREDENTIALS } from '../system/e2e/s3-process.js';

type Answer = (response: ServerResponse) => void;

const BYTES = Uint8Array.from(Buffer.from('content'));
const ok =
  (body: string | Uint8Array = ''): Answer =>
  (response) =>
    response.end(body);
const failure =
  (status: number, code: string, message = code): Answer =>
  (response) =>
    response.writeHead(status).end(`<Error><Code>${code}</Code><Message>${message}</Message></Error>`);

/** A store whose server, on loopback, gives these answers in turn. The server also stands for STS and the metadata service. */
async function mocked(t: ExecutionContext, answers: Answer[], environment = S3_CREDENTIALS) {
  const requests: (Pick<IncomingMessage, 'url' | 'headers'> & { body: string })[] = [];
  const server = createServer(async (request, response) => {
    requests.push({ url: request.url, headers: request.headers, body: `${await buffer(request)}` });
    (answers.shift() ?? failure(400, 'Unexpected'))(response);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.teardown(() => void server.close().closeAllConnections());
  Object.assign(
    process.env,
    loopbackEnvironment(`http://localhost:${(server.address() as AddressInfo).port}`),
    environment,
  );
  return { requests, store: await openS3Store({ bucket: 'bucket', prefix: 'a b/', usesInstanceMetadata: false }) };
}

test.serial('a listing follows its pages, also past an empty one, and fails if it cannot', async (t) => {
  const page = (next: string | undefined, ...names: string[]): Answer =>
    ok(`<ListBucketResult><IsTruncated>${next !== undefined}</IsTruncated><NextContinuationToken>${next ?? ''}</NextContinuationToken>
      ${names.map((name) => `<Contents><Key>a b/data/${name}</Key><Size>7</Size></Contents>`).join('')}</ListBucketResult>`);
  const { store, requests } = await mocked(t, [page('one', 'a'), page('two'), page(undefined, 'b'), page('', 'a')]);
  t.deepEqual(
    await store.list('data'),
    ['data/a', 'data/b'].map((name) => ({ name, bytes: 7 })),
  );
  t.regex(`${requests[2].url}`, /^\/bucket\/\?continuation-token=two&.*prefix=a%20b%2Fdata%2F/);
  await t.throwsAsync(store.list('data'), { message: /cut a listing short/ });
});

test.serial(
  'a throttled write and a download that breaks off are repeated, and only a missing key is no object',
  async (t) => {
    const broken: Answer = (response) =>
      response.writeHead(200, { 'content-length': 7 }).write('con', () => response.destroy());
    const { store, requests } = await mocked(t, [
      failure(503, 'SlowDown'),
      ok(),
      broken,
      ok(BYTES),
      failure(404, 'NoSuchKey'),
      failure(404, 'NoSuchBucket'),
    ]);
    await store.write('x', BYTES);
    t.like(requests[1], {
      body: 'content',
      headers: { 'content-md5': createHash('md5').update(BYTES).digest('base64') },
    });
    t.is(`${Buffer.from((await store.read('x')) ?? [])}`, 'content');
    t.is(await store.read('x'), undefined);
    await t.throwsAsync(store.read('x'), { message: /^cannot read s3:\/\/bucket\/a b\/x: .*Create the bucket/ });
  },
);

test.serial('an object is created on a condition, which a store may find false, contested, or unknown', async (t) => {
  const answers = [
    failure(409, 'ConditionalRequestConflict'),
    failure(412, 'PreconditionFailed'),
    ok(),
    failure(501, 'NotImplemented'),
    ok(),
  ];
  const { store, requests } = await mocked(t, answers);
  t.deepEqual(
    [await store.create('x', BYTES), await store.create('x', BYTES), await store.create('x', BYTES)],
    [false, true, true],
  );
  t.deepEqual(
    requests.map(({ headers }) => headers['if-none-match']),
    ['*', '*', '*', '*', undefined],
  );
});

test.serial('a message has no secret, even if the server quotes one', async (t) => {
  const environment = { ...S3_CREDENTIALS, AWS_SESSION_TOKEN: 'the-token' };
  const { store } = await mocked(t, [failure(400, 'InvalidToken', 'the-token is bad')], environment);
  await t.throwsAsync(store.read('x'), { message: /: \(secret\) is bad/ });
});

test.serial('a web identity is exchanged for credentials', async (t) => {
  const token = join(temporaryDirectory(t), 'token');
  writeFileSync(token, 'of-the-pod');
  const credentials = ok(`<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>
    <AccessKeyId>lent</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>
    <Expiration>2100-01-01T00:00:00Z</Expiration></Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`);
  const environment = {
    AWS_WEB_IDENTITY_TOKEN_FILE: token,
    AWS_ROLE_ARN: 'arn:aws:iam::123456789012:role/backup',
    AWS_REGION: 'eu-west-3',
  };
  const { store, requests } = await mocked(t, [credentials, ok()], environment);
  await store.write('x', BYTES);
  t.regex(requests[0].body, /WebIdentityToken=of-the-pod/);
  t.regex(`${requests[1].headers.authorization}`, /Credential=lent\/\d+\/eu-west-3\//);
});

test.serial('without its flag the metadata service is not asked, not even for a profile that names it', async (t) => {
  const config = join(temporaryDirectory(t), 'config');
  writeFileSync(
    config,
    '[default]\nrole_arn = arn:aws:iam::123456789012:role/backup\ncredential_source = Ec2InstanceMetadata\n',
  );
  for (const environment of [{ AWS_DEFAULTS_MODE: 'auto' }, { AWS_CONFIG_FILE: config }]) {
    const { store, requests } = await mocked(t, [], environment);
    await t.throwsAsync(store.read('x'), { message: /no credentials.*--instance-metadata/ });
    t.deepEqual(requests, []);
  }
});

import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { createServer } from 'node:tls';
import test from 'ava';
import { lacksPrograms } from '../../harness/support/optional-programs.js';
import { TlsAuthority } from '../../harness/support/tls-authority.js';
import { LIBRARY } from './every-type.js';
import { freePorts } from './free-ports.js';
import { eventually, lacksRedis, SOURCE_WORDS, startFollower, startLink, stopFollower, untilInStep } from './moving.js';
import { startNode } from './node-with-cli.js';
import { startRedis } from './redis-process.js';

for (const database of [0, 16]) {
  test(`a source is followed into database ${database} across a broken link, and its keys end only by its word`, async (t) => {
    if (lacksRedis(t)) return;
    const port = await freePorts(t, 1);
    // One source sends its snapshot from a file, with a length.
    const words = [...SOURCE_WORDS, '--repl-diskless-sync', database === 0 ? 'no' : 'yes'];
    const [redis, { node, run }, link] = await Promise.all([
      startRedis(t, port, words),
      startNode(t),
      startLink(t, port),
    ]);
    const chosen = ['--database', `${database}`, '--prefix', 'a:'];
    const inMemDb = async (...command: string[]) =>
      (await run(['redis', ...command, '--database', `${database}`, '--timeout', '60s'])).stdout.trim();
    await Promise.all([inMemDb('rpush', 'a:jobs', 'of an earlier run'), inMemDb('set', 'a:its own', '1')]);
    await redis.rpush('b:outside', 'x', 'y');
    await redis.set('a:session', '1', 'EX', 3600);
    // The source never deletes the session, like one that is prolonged in time.
    await redis.call('debug', 'set-active-expire', 0);
    const follower = startFollower(t, node.url, link.url, chosen);
    await untilInStep(follower);
    t.regex(follower.stderr, /warning: .*removes nothing/);
    const write = () =>
      Promise.all([
        redis.multi().incr('a:count').rpush('a:jobs', 'job', 'job').exec(),
        redis.lmove('a:jobs', 'a:active', 'LEFT', 'RIGHT'),
        redis.lmove('b:outside', 'a:active', 'LEFT', 'RIGHT'),
        redis.eval("redis.call('hincrby', KEYS[1], 'n', 1) redis.call('expire', KEYS[1], 3600)", 1, 'a:limit'),
      ]);
    await write();
    // Redis itself deletes a key whose time has passed before the command ends.
    await redis.pexpire('a:session', 300);
    await eventually(async () => Number(await inMemDb('ttl', 'a:session')) < 100);
    link.cut();
    await write();
    t.is(await inMemDb('get', 'a:session'), '1');
    link.mend();
    await follower.printed(/goes on where the link broke/);
    const { code, stdout, stderr } = await stopFollower(follower);
    t.is(code, 0, stderr);
    t.regex(stdout, /^1 key copied and \d+ writes applied; .*in step with the source\n$/);
    t.deepEqual(await Promise.all([inMemDb('get', 'a:count'), inMemDb('exists', 'a:session')]), ['2', '0']);
    const compared = await run(['compare', '--with', link.url, ...chosen, '--timeout', '60s']);
    t.is(
      compared.stdout,
      `database ${database}, key "a:its own": only in MemDB\n4 keys of the source compared: 1 difference\n`,
    );
  });
}

test('a function that has moved to another library while the link was down is there after the new copy', async (t) => {
  if (lacksRedis(t)) return;
  const port = await freePorts(t, 1);
  const [redis, { node, run }, link] = await Promise.all([
    startRedis(t, port, [...SOURCE_WORDS, '--repl-backlog-size', '16kb']),
    startNode(t),
    startLink(t, port),
  ]);
  await redis.call('function', 'load', LIBRARY);
  const follower = startFollower(t, node.url, link.url);
  await untilInStep(follower);
  link.cut();
  await redis.call('function', 'delete', 'sums');
  await redis.call('function', 'load', LIBRARY.replace('sums', 'renamed').replace('return 1', 'return 2'));
  for (let at = 0; at < 10; at++) await redis.set('large', 'x'.repeat(100_000));
  link.mend();
  await follower.printed(/all keys are copied anew[\s\S]*memdb: in step/);
  const { code, stderr } = await stopFollower(follower);
  t.is(code, 0, stderr);
  t.is((await run(['redis', 'fcall', 'one', '1', 'k'])).stdout, '2\n');
});

test('following works with an ACL user and TLS, names missing rights, and fails if it ends without a link', async (t) => {
  if (lacksRedis(t) || lacksPrograms(t, 'openssl')) return;
  const port = await freePorts(t, 2);
  const [redis, { node, run }, authority] = await Promise.all([
    startRedis(t, port, SOURCE_WORDS),
    startNode(t),
    TlsAuthority.make('ca'),
  ]);
  if (authority === undefined) return t.fail('openssl made no authority');
  const own = await authority.issue('client');
  const files = Object.entries({ ca: authority.cert, ...own }).map(([name, text]) => {
    writeFileSync(join(node.directory, name), text);
    return `${name}=${join(node.directory, name)}`;
  });
  const link = await startLink(t, port);
  const secure = { ...(await authority.issue('redis')), ca: authority.cert, requestCert: true };
  const proxy = createServer(secure, (socket) => {
    const plain = connect(Number(new URL(link.url).port), '127.0.0.1')
      .on('error', () => {})
      .on('close', () => socket.destroy());
    socket
      .on('error', () => {})
      .pipe(plain)
      .pipe(socket);
  });
  t.teardown(() => void proxy.close());
  await once(proxy.listen(port + 1, '127.0.0.1'), 'listening');
  const source = `rediss://mover:secret@127.0.0.1:${port + 1}?${files.join('&')}`;
  const allowAsAdvised = async (text: string): Promise<unknown> =>
    redis.call('acl', 'setuser', 'mover', ...(text.match(/ [+~]\S*[\w*]/g) ?? []).map((rule) => rule.trim()));
  await redis.call('acl', 'setuser', 'mover', 'on', '>secret');
  await redis.rpush('jobs', 'a', 'b');

  const refused = await startFollower(t, node.url, source).ended;
  t.is(refused.code, 1);
  t.regex(refused.stderr, /refuses PSYNC.*NOPERM/);
  await allowAsAdvised(/.*refuses PSYNC.*/.exec(refused.stderr)?.[0] ?? '');
  const unable = startFollower(t, node.url, source);
  await untilInStep(unable);
  await redis.lmove('jobs', 'active', 'LEFT', 'RIGHT');
  const { code, stderr } = await unable.ended;
  t.is(code, 1);
  t.regex(stderr, /has run LMOVE "jobs", which cannot be followed/);
  await allowAsAdvised(stderr);

  await run(['set', 'left over', '1']);
  for (const key of ['a', 'b']) await run(['set', key, '1', '--space', 'tenant']);
  const follower = startFollower(t, node.url, source, ['--mirror', '--yes']);
  await untilInStep(follower);
  await redis.lmove('jobs', 'active', 'LEFT', 'RIGHT');

  await follower.printed(/copied anew/);
  t.is((await run(['compare', '--with', source, '--timeout', '60s'])).code, 0);
  link.cut();
  await follower.printed(/no link to the source/);
  const ended = await stopFollower(follower);
  t.is(ended.code, 1);
  t.regex(ended.stdout, /3 removed; writes of the source are missing/);
});

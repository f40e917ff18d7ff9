import { EventEmitter, on } from 'node:events';
import { join } from 'node:path';
import type { WatchEvent } from '@memdb/client';
import test from 'ava';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { type DevCluster, startDev } from './dev-process.js';
import { Program, repository, runMemDb, startMemDb, temporaryDirectory } from './memdb-process.js';
import { ProgramTeardown } from './teardown.js';

let dev: DevCluster;
const all = new ProgramTeardown();

test.before(async () => {
  dev = await startDev(all, temporaryDirectory(all));
});

test.after.always(() => all.end());

test('memdb watch prints existing keys and each change, and resumes after Ctrl-C', async (t) => {
  const { directory } = dev;
  const db = await dev.connect();
  await Promise.all([db.set('cli:old', 'one\nline \x1b[2J'), db.set('other', 'x')]);
  const first = startMemDb(t, ['watch', '--prefix', 'cli:'], { directory });
  await first.printed(/^synced$/m);
  t.regex(first.stdout, /^gap\nput "cli:old" "one\\nline \\u001b\[2J"\nsynced\n/);
  await db.delete('cli:old');
  await first.printed(/^delete "cli:old"$/m);
  first.signal('SIGINT');
  const { code, stderr } = await first.ended;
  t.is(code, 0);

  await db.set('cli:bytes', new Uint8Array([255]), { ttlMs: 3_600_000 });
  const token = /--from (\S+)/.exec(stderr)?.[1] ?? '';
  const second = startMemDb(t, ['watch', '--prefix', 'cli:', '--json', '--from', token], { directory });
  const [line] = await second.printed(/^.*cli:bytes.*\n/m);
  t.like(JSON.parse(line), { kind: 'put', key: 'cli:bytes', valueBase64: '/w==' });
  t.true(Date.parse(JSON.parse(line).expiresAt) > Date.now());
  t.notRegex(second.stdout, /gap/);

  await startMemDb(t, ['watch', '--prefix', 'another', '--from', token], { directory }).printed(/^gap$/m);
  const refused = await runMemDb(t, ['watch', '--prefix', 'cli:', '--from', token.slice(0, -4)], { directory });
  t.is(refused.code, 1);
  t.regex(refused.stderr, /not a watch token, or only a part of one/);
});

test('memdb watch --counters prints the total values of counters', async (t) => {
  const db = await dev.connect();
  const watch = startMemDb(t, ['watch', '--counters', '--from', 'now'], { directory: dev.directory });
  await watch.printed(/^synced$/m);
  await Promise.all([db.counter('visits').add(5n), db.counter('visits').add(2n)]);
  await watch.printed(/^put "visits" "7"$/m);
  t.pass();
});

interface SentEvent {
  readonly event: string;
  readonly id: string;
  readonly data: Record<string, unknown>;
}

async function* eventsOf(response: Response): AsyncGenerator<SentEvent, undefined> {
  let text = '';
  for await (const piece of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    const blocks = (text + piece).split('\n\n');
    text = blocks.pop() ?? '';
    for (const block of blocks) {
      const fields = Object.fromEntries(block.split('\n').map((line) => line.split(/: (.*)/s, 2)));
      if ('event' in fields) yield { event: fields.event, id: fields.id, data: JSON.parse(fields.data) };
    }
  }
}

/** The events up to the first that `isLast`. The stream stays open. */
async function until<Event>(events: AsyncIterator<Event>, isLast: (event: Event) => boolean): Promise<Event[]> {
  const taken: Event[] = [];
  do {
    const { done, value } = await events.next();
    if (done) throw new Error(`no more events behind ${JSON.stringify(taken)}`);
    taken.push(value);
  } while (!isLast(taken[taken.length - 1]));
  return taken;
}

test('/v1/watch sends the resume token as event id, and resumes after Last-Event-ID', async (t) => {
  const { url, token } = dev.cluster().http ?? { url: '', token: '' };
  const db = await dev.connect();
  const stopper = new AbortController();
  t.teardown(() => stopper.abort());
  const ask = (query: string, headers = {}): Promise<Response> =>
    fetch(`${url}/v1/watch?${query}`, { headers, signal: stopper.signal });
  await db.set('sse:1', 'event: delete\n\ndata: no');

  const response = await ask(`prefix=sse:&token=${token}`);
  t.is(response.headers.get('Content-Type'), 'text/event-stream; charset=utf-8');
  const listed = await until(eventsOf(response), ({ event }) => event === 'synced');
  t.like(listed, [{ event: 'gap' }, { event: 'put', data: { key: 'sse:1', value: 'event: delete\n\ndata: no' } }]);
  t.true(listed.every(({ id, data }) => id === data.token));

  await db.delete('sse:1');
  const Authorization = `Bearer ${token}`;
  const resumed = eventsOf(await ask('prefix=sse:&from=now', { Authorization, 'Last-Event-ID': listed.at(-1)?.id }));
  const missed = await until(resumed, ({ event }) => event === 'delete');
  t.true(missed.every(({ data }) => data.key === 'sse:1'));

  const ofOne = eventsOf(await ask('key=sse:2&from=now', { Authorization }));
  await until(ofOne, ({ event }) => event === 'synced');
  await db.set('sse:22', 'longer key');
  await until(resumed, ({ data }) => data.key === 'sse:22');
  await db.set('sse:2', 'that key');
  t.like(await until(ofOne, () => true), [{ data: { key: 'sse:2', value: 'that key' } }]);
});

test('/v1/watch explains bad requests, and no other route accepts a token in its URL', async (t) => {
  const { http, adminUrl } = dev.cluster();
  const { url, token } = http ?? { url: '', token: '' };
  const login = await fetch(`${url}/api/v1/login`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify({ adminKey: adminUrl }),
  });
  const admin = ((await login.json()) as { token: string }).token;
  for (const [path, status] of [
    ['/v1/watch', 401],
    ['/v1/watch?token=wrong', 401],
    [`/v1/watch?token=${admin}`, 403],
    [`/v1/watch?token=${token}&from=nonsense`, 400],
    [`/v1/watch?token=${token}&prefix=a&key=b`, 400],
    [`/v1/watch?token=${token}&prefx=a`, 400],
    [`/v1/kv?token=${token}`, 401],
  ] as const) {
    const response = await fetch(url + path);
    t.is(response.status, status, path);
    t.is(response.headers.get('Content-Type'), 'application/problem+json', path);
    await response.arrayBuffer();
  }
});

const redisUrlOf = (node: number): string => dev.cluster().redisUrl?.replace(/\d+$/, `${dev.port + 199 + node}`) ?? '';

/** A node closes the connection of a subscriber that may have missed an event. That ends the messages. */
const messagesOf = (subscriber: Redis) => on(subscriber, 'pmessage', { close: ['close'] });

/** `expired` is sent only for a value that the node has read alive. On a busy machine the short lives end before that. */
const LIVES_MS = [300, 3_000, 30_000];

async function channelOfExpiry(messages: AsyncIterator<string[]>): Promise<string> {
  const received = await until(messages, ([, , event]) => event === 'expired');
  return received[received.length - 1][1];
}

test('ioredis receives keyspace notifications from one node for writes made through another node', async (t) => {
  const [subscriber, writer] = [new Redis(redisUrlOf(1)), new Redis(redisUrlOf(2))];
  t.teardown(() => [subscriber, writer].forEach((redis) => void redis.disconnect()));
  t.is(await writer.config('SET', 'notify-keyspace-events', 'KEA'), 'OK');
  const messages = messagesOf(subscriber);
  const heard = (channel: string, message: string) =>
    until(messages, (received) => received[1] === channel && received[2] === message);
  t.is(await subscriber.psubscribe('__keyspace@0__:io:*'), 1);
  await writer.set('io:a', '1');
  await heard('__keyspace@0__:io:a', 'set');
  await (await dev.connect()).delete('io:a');
  await heard('__keyspace@0__:io:a', 'del');
  await writer.incr('io:serial');
  await heard('__keyspace@0__:io:serial', 'set');
  for (const lifeMs of LIVES_MS) await writer.set(`io:brief:${lifeMs}`, '1', 'PX', lifeMs);
  t.regex(await channelOfExpiry(messages), /^__keyspace@0__:io:brief:\d+$/);

  t.is(await subscriber.punsubscribe(), 0);
  t.is(await subscriber.get('io:serial'), '1');
});

test('keyspace notifications name a write event of the type for a collection, and del or expired when it goes', async (t) => {
  const [subscriber, writer] = [new Redis(redisUrlOf(1)), new Redis(redisUrlOf(2))];
  t.teardown(() => [subscriber, writer].forEach((redis) => void redis.disconnect()));
  const messages = messagesOf(subscriber);
  await subscriber.psubscribe('__keyspace@0__:typed:*');
  for (const [command, event] of [
    ['HSET typed:hash field 1', 'hset'],
    ['SADD typed:set a', 'sadd'],
    ['ZADD typed:zset 1 a', 'zadd'],
    ['RPUSH typed:list a', 'lpush'],
    ['LPOP typed:list', 'del'],
    ['DEL typed:set', 'del'],
    ['EXPIRE typed:hash 3600', 'hset'],
  ]) {
    const [name, ...words] = command.split(' ');
    await writer.call(name, ...words);
    t.deepEqual((await messages.next()).value?.slice(1), [`__keyspace@0__:${words[0]}`, event], command);
  }
  for (const lifeMs of LIVES_MS) {
    await writer.hset(`typed:brief:${lifeMs}`, 'field', '1');
    await writer.pexpire(`typed:brief:${lifeMs}`, lifeMs);
  }
  t.regex(await channelOfExpiry(messages), /^__keyspace@0__:typed:brief:\d+$/);
});

test('get, explain, watch and the HTTP routes show a collection, or say that the key holds one', async (t) => {
  const redis = new Redis(redisUrlOf(1));
  t.teardown(() => redis.disconnect());
  await redis.hset('shown:hash', 'a\nb', '\x1b[2J');
  await redis.zadd('shown:zset', ...Array.from({ length: 12 }, (_, rank) => [rank, `member ${rank}`]).flat());
  const script = 'get shown:hash\nget shown:zset\nexplain shown:hash\nquorum-get shown:hash\n';
  const { stdout, stderr } = await runMemDb(t, ['shell'], { directory: dev.directory, input: Buffer.from(script) });
  t.regex(`${stdout}`, /^hash of 1 element\n {2}"a\\nb": "\\u001b\[2J"\n.*: HSCAN KEY 0/);
  t.regex(`${stdout}`, /zset of 12 elements\n {2}"member 0": 0\n(.*\n){9} {2}… and 2 more\n.*: ZRANGE KEY/);
  t.regex(`${stdout}`, /value +\(a collection: hash\).*The key holds a collection of type hash/s);
  t.regex(stderr, /memdb explain KEY/);
  await startMemDb(t, ['watch', '--prefix', 'shown:'], dev).printed(/^put "shown:zset" \(zset\)$/m);

  const { http, adminUrl } = dev.cluster();
  const ask = (path: string, token = http?.token, body?: object): Promise<Response> =>
    fetch(http?.url + path, {
      headers: { Authorization: `Bearer ${token}`, 'Content-Type': 'application/json' },
      ...(body && { method: 'POST', body: JSON.stringify(body) }),
    });
  const json = async (...request: Parameters<typeof ask>) =>
    (await (await ask(...request)).json()) as Record<string, string>;
  t.like(await json('/v1/kv/shown:hash'), { status: 409, code: 'wrong-type' });
  const operations = ['shown:hash', 'shown:none'].map((key) => ({ do: 'get', key }));
  t.like(await json('/v1/batch', undefined, { operations }), { results: [{ code: 'wrong-type' }, { status: 404 }] });
  const keys = operations.map(({ key }) => btoa(key));
  t.like(await json('/memdb.v1.KeyValue/GetMany', undefined, { keys, returnPartialSuccess: true }), {
    results: [{ failure: { code: 'wrong-type' } }, { failure: undefined }],
  });
  const events = eventsOf(await ask('/v1/watch?key=shown:hash&collections=true'));
  t.like((await until(events, ({ event }) => event !== 'gap'))[1], { event: 'put', data: { collection: 'hash' } });
  await events.return(undefined);
  const { token } = await json('/api/v1/login', '', { adminKey: adminUrl });
  t.like(await json('/api/v1/keys/shown:hash', token), {
    ...{ found: true, collection: 'hash', value: undefined, expiresAt: null },
    preview: { size: 1, elements: [{ field: { value: 'a\nb' }, value: { value: '\x1b[2J' } }] },
  });
});

test('node-redis receives keyspace events in RESP3 on a connection that also runs commands', async (t) => {
  const redis = createClient({ url: `${redisUrlOf(3)}/5`, RESP: 3 });
  await redis.connect();
  t.teardown(() => redis.destroy());
  const heard = new EventEmitter();
  const keys = on(heard, 'key');
  await redis.subscribe('__keyevent@5__:set', (key) => heard.emit('key', key));
  await (await dev.connect()).set('of database 0', 'x');
  await redis.set('of database 5', 'x');
  t.deepEqual((await keys.next()).value, ['of database 5']);
});

test('the watch examples keep a cache and a file up to date', async (t) => {
  const example = new Program(t, join(repository, 'examples/watch.ts'), [], { directory: dev.directory });
  const { code, stdout, stderr } = await example.ended;
  t.is(code, 0, stderr);
  t.regex(stdout.toString(), /say red; 1 of them.*\n.*say green; 1 of them.*\n.*cake 4, tea 3\n.*\n.*has tea 5\n$/);
});

test.serial('a watch misses nothing while each node in turn is killed and started again', async (t) => {
  const db = await dev.connect();
  const watch = db.watch({ prefix: 'kill:', from: 'now' });
  const received: WatchEvent[] = await until(watch, ({ kind }) => kind === 'synced');
  for (const [index, { pid, number }] of dev.cluster().nodes.entries()) {
    // A write sent before the client notices the crash has an unknown outcome, so wait until the node answers.
    await db.admin.status(number);
    const noticed = new Promise<void>((resolve) => {
      db.on('node', ({ node, state }) => node === number && state === 'down' && resolve());
    });
    process.kill(pid ?? 0, 'SIGKILL');
    await noticed;
    await dev.program.printed(new RegExp(`node${index + 1} died`));
    await db.set(`kill:${index}`, 'while it is away');
    received.push(...(await until(watch, ({ key }) => key === `kill:${index}`)));
    const again = startMemDb(all, ['dev', 'start', `${index + 1}`], dev);
    await again.printed(/serves again/);
    // A node serves once it reaches one peer, which may be the next to die.
    while ((await runMemDb(t, ['status', '--check'], { directory: dev.directory })).code !== 0);
  }
  t.false(received.some(({ kind }) => kind === 'gap'));
});

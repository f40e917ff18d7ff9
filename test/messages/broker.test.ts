import test from 'ava';
import { connectionAt, connectionsAt } from '../redis/support/connection.js';
import { sharedCluster } from '../redis/support/shared-cluster.js';

const nodes = sharedCluster();

const evalOf = (source: string, ...keys: string[]): string[] => ['EVAL', source, `${keys.length}`, ...keys];
const messagesOn = (channel: string, payloads: readonly string[]) =>
  payloads.map((payload) => ['message', channel, payload]);

test('a confirmed subscription at any node hears the next message from any node', async (t) => {
  const [publishers, subscribers] = [await connectionsAt(t, nodes), await connectionsAt(t, nodes)];
  for (const [from, publisher] of publishers.entries()) {
    for (const [at, subscriber] of subscribers.entries()) {
      const channel = `first${from}${at}`;
      t.deepEqual(await subscriber.ask(`SUBSCRIBE ${channel}`), ['subscribe', channel, from + 1]);
      t.is(await publisher.ask(['PUBLISH', channel, '\x00\xff\r\n']), 1);
      t.deepEqual(await subscriber.receive(1), messagesOn(channel, ['\x00\xff\r\n']));
    }
  }
});

test('all subscribers get the messages of a connection in order, whatever their databases', async (t) => {
  const subscribers = await connectionsAt(t, nodes);
  for (const [at, subscriber] of subscribers.entries()) await subscriber.ask(`SELECT ${at}`, 'SUBSCRIBE ordered');
  const payloads = Array.from({ length: 500 }, (_, at) => `${at}`);
  const publisher = await connectionAt(t, nodes[0]);
  const counts = await publisher.pipeline(...payloads.map((payload) => `PUBLISH ordered ${payload}`));
  t.deepEqual(new Set(counts), new Set([3]));
  for (const subscriber of subscribers) t.deepEqual(await subscriber.receive(500), messagesOn('ordered', payloads));
});

test('only a pattern that begins with __key hears keyspace events', async (t) => {
  const [wide, narrow, client] = await connectionsAt(t, nodes);
  for (const pattern of ['*', '_*', '__ke*', '?_key*', '*:heard']) await wide.ask(`PSUBSCRIBE ${pattern}`);
  await narrow.ask('PSUBSCRIBE __key*:heard');
  await client.ask('SET heard 1');
  t.deepEqual(await narrow.receive(1), [['pmessage', '__key*:heard', '__keyspace@0__:heard', 'set']]);
  await client.ask('PUBLISH last word');
  t.deepEqual(await wide.receive(1), [['pmessage', '*', 'last', 'word']]);
});

test('patterns hear channels, sharded channels are apart, and PUBSUB counts the whole cluster', async (t) => {
  const [plain, patterned, sharded] = await connectionsAt(t, nodes);
  const [client, second] = await connectionsAt(t, nodes);
  await plain.ask('SUBSCRIBE news.1');
  await second.ask('SUBSCRIBE news.1');
  t.deepEqual(await patterned.ask('PSUBSCRIBE news.[0-4]'), ['psubscribe', 'news.[0-4]', 1]);
  t.deepEqual(await sharded.ask('SSUBSCRIBE news.1'), ['ssubscribe', 'news.1', 1]);
  t.deepEqual(await client.pipeline('PUBLISH news.5 no', 'SPUBLISH news.1 shard', 'PUBLISH news.1 all'), [0, 1, 3]);
  t.deepEqual(await plain.receive(1), [['message', 'news.1', 'all']]);
  t.deepEqual(await patterned.receive(1), [['pmessage', 'news.[0-4]', 'news.1', 'all']]);
  t.deepEqual(await sharded.receive(1), [['smessage', 'news.1', 'shard']]);
  const questions = ['CHANNELS news*', 'NUMSUB news.1 none', 'NUMPAT', 'SHARDCHANNELS', 'SHARDNUMSUB news.1'];
  t.deepEqual(await client.pipeline(...questions.map((question) => `PUBSUB ${question}`)), [
    ['news.1'],
    ['news.1', 2, 'none', 0],
    1,
    ['news.1'],
    ['news.1', 1],
  ]);
  t.deepEqual(await patterned.ask('PUNSUBSCRIBE'), ['punsubscribe', 'news.[0-4]', 0]);
  second.raw.close();
  await client.askUntil('PUBLISH news.1 fewer', /^1$/);
});

test('a subscriber may send other commands only in RESP3', async (t) => {
  const [older, newer, publisher] = await connectionsAt(t, nodes);
  t.regex(`${await older.ask('SUBSCRIBE mixed', 'HLEN none')}`, /only \(P\|S\)SUBSCRIBE/);
  t.is(await newer.ask('HELLO 3', 'SUBSCRIBE mixed', 'HLEN none'), 0);
  await publisher.ask('PUBLISH mixed a');
  t.deepEqual(await newer.raw.receive(1), ['>3\r\n$7\r\nmessage\r\n$5\r\nmixed\r\n$1\r\na\r\n']);
});

test('a message follows the writes of its pipeline, transaction or script', async (t) => {
  const [publisher, subscriber, reader] = await connectionsAt(t, nodes);
  await subscriber.ask('SUBSCRIBE written');
  const push = 'redis.call("publish", "written", "now") redis.call("rpush", KEYS[1], "a")';
  const slow = `for i = 1, 3e5 do end ${push}`;
  const ways = [
    ['RPUSH log a', 'PUBLISH written now'],
    ['MULTI', 'PUBLISH written now', 'RPUSH log a', 'EXEC'],
    [evalOf(push, 'log')],
    [evalOf(slow, 'log')],
    ['MULTI', evalOf(push, 'log'), 'EXEC'],
    ['RPUSH log a', evalOf('redis.call("publish", "written", "now")')],
  ];
  for (const [at, lines] of ways.entries()) {
    const sent = publisher.ask(...lines);
    t.deepEqual(await subscriber.receive(1), messagesOn('written', ['now']));
    t.is(await reader.ask('LLEN log'), at + 1, `${lines}`);
    await sent;
  }
  await publisher.ask('PUBLISH written last');
  t.deepEqual(await subscriber.receive(1), messagesOn('written', ['last']), 'each was sent once');
});

test('a transaction that does not commit publishes nothing', async (t) => {
  const [publisher, subscriber, other] = await connectionsAt(t, nodes);
  await subscriber.ask('SUBSCRIBE never');
  const script = evalOf('redis.call("publish", "never", "script")', 'watched');
  await publisher.ask('WATCH watched');
  await other.ask('SADD watched a');
  t.is(await publisher.ask('MULTI', 'PUBLISH never watch', script, 'EXEC'), null);
  t.regex(`${await publisher.ask('MULTI', 'PUBLISH never keys', 'SADD a 1', 'SADD b 1', 'EXEC')}`, /^-CROSSSLOT/);
  t.regex(`${await publisher.ask('MULTI', 'PUBLISH never abort', 'NONSENSE', 'EXEC')}`, /^-EXECABORT/);
  await publisher.ask('MULTI', 'PUBLISH never discard', 'DISCARD', 'PUBLISH never last');
  t.deepEqual(await subscriber.receive(1), messagesOn('never', ['last']));
});

test('a subscriber that does not read is cut off, and a message has the size of a value at most', async (t) => {
  const [publisher, subscriber] = await connectionsAt(t, nodes);
  await subscriber.ask('SUBSCRIBE flood');
  subscriber.raw.pause();
  const payload = 'x'.repeat(2 ** 20);
  t.regex(`${await publisher.ask(['PUBLISH', 'flood', `${payload}x`])}`, /^-ERR .*max_value/);
  let sent = 0;
  while (sent < 100 && (await publisher.ask(['PUBLISH', 'flood', payload])) === 1) sent++;
  t.true(sent > 32 && sent < 100, `${sent} MiB`);
  t.true(nodes[1].log.some(({ fields }) => /does not read its messages/.test(`${fields.reason}`)));
});

test('subscribers are closed when a node goes, and a node without a majority refuses messages', async (t) => {
  const [subscriber, publisher] = await connectionsAt(t, nodes);
  await subscriber.ask('SUBSCRIBE gap');
  await nodes[2].stop();
  await subscriber.raw.closed;
  const again = await connectionAt(t, nodes[0]);
  await again.ask('SUBSCRIBE gap');
  await publisher.ask('PUBLISH gap heard');
  t.deepEqual(await again.receive(1), messagesOn('gap', ['heard']));
  await nodes[1].stop();
  await again.raw.closed;
  const alone = await connectionAt(t, nodes[0]);
  await alone.askUntil('PUBLISH gap lost', /^-NOREPLICAS/);
  t.regex(`${await alone.ask('SUBSCRIBE gap')}`, /^-CLUSTERDOWN/);
});

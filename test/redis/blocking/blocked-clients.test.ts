import { connect } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import type { RealNode } from '../../harness/support/real-node.js';
import { connectionAt, connectionsAt } from '../support/connection.js';
import { PASSWORD } from '../support/node-client.js';
import { sharedCluster } from '../support/shared-cluster.js';

const nodes = sharedCluster();

async function untilBlocked(t: ExecutionContext, node: RealNode, count: number): Promise<void> {
  await (await connectionAt(t, node)).askUntil('INFO clients', new RegExp(`blocked_clients:${count}\\r`));
}

/** Sends a blocking command, and resolves when the node has `count` clients that wait. */
async function block(t: ExecutionContext, node: RealNode, line: string, count = 1) {
  const connection = await connectionAt(t, node);
  const reply = connection.ask(line);
  await untilBlocked(t, node, count);
  return { connection, reply };
}

test('a push at any node wakes a pop that waits for several keys at any node', async (t) => {
  for (const [from, pusher] of (await connectionsAt(t, nodes)).entries()) {
    for (const [at, node] of nodes.entries()) {
      const key = `jobs${from}${at}`;
      const { reply } = await block(t, node, `BRPOP none ${key} other 0`);
      t.is(await pusher.ask(`RPUSH ${key} first last`), 2);
      t.deepEqual([await reply, await pusher.ask(`LRANGE ${key} 0 -1`)], [[key, 'last'], ['first']]);
    }
  }
});

test('a client does not count as blocked while its first attempt runs', async (t) => {
  const [popper, observer] = [await connectionAt(t, nodes[0]), await connectionAt(t, nodes[0])];
  await untilBlocked(t, nodes[0], 0);
  const counts = new Set<string | undefined>();
  for (let round = 0; round < 30; round++) {
    await popper.ask('RPUSH counted job');
    const [reply, info] = await Promise.all([popper.ask('BLPOP counted 0'), observer.ask('INFO clients')]);
    t.deepEqual(reply, ['counted', 'job']);
    counts.add(/blocked_clients:(\d+)/.exec(`${info}`)?.[1]);
  }
  t.deepEqual([...counts], ['0']);
});

test('each blocking command wakes for each kind of write that gives its key elements', async (t) => {
  const writer = await connectionAt(t, nodes[0]);
  const script = ['EVAL', 'redis.call("zadd", KEYS[1], 1, "a", 2, "b")', '1', 'k'];
  for (const [line, writes, wanted] of [
    ['BZPOPMIN k 0', ['ZADD k 2 b 1.5 a'], ['k', 'a', '1.5']],
    ['BZPOPMAX k 0', [script], ['k', 'b', '2']],
    ['BZMPOP 0 2 none k MIN COUNT 5', ['ZINCRBY k 3 a'], ['k', [['a', '3']]]],
    ['BLMPOP 0 1 k LEFT COUNT 2', ['MULTI', 'RPUSH k a b c d', 'LPOP k', 'EXEC'], ['k', ['b', 'c']]],
    ['BLMOVE k k LEFT RIGHT 0', ['RPUSH source a b', 'RENAME source k'], 'a'],
    ['BRPOPLPUSH k k 0', ['RPUSH source a b', 'COPY source k'], 'b'],
  ] as const) {
    const { reply } = await block(t, nodes[1], line);
    t.notRegex(`${await writer.ask(...writes)}`, /^-/);
    t.deepEqual(await reply, wanted, line);
    await writer.ask('DEL k');
  }
});

for (const database of [5, 25])
  test(`every end of a stream in database ${database} wakes the readers of its group`, async (t) => {
    const [writer, reader] = await connectionsAt(t, nodes);
    const longDeletion = ['EVAL', 'for n = 1, 1e7 do end redis.call("del", KEYS[1])', '1', 's'];
    const lines = [
      'DEL s',
      'UNLINK s',
      'SET s text',
      'PEXPIRE s 100',
      'PEXPIRE s -1',
      'FLUSHDB',
      'FLUSHALL',
      'RENAME s t',
      'RPUSH t a;RENAME t s',
      'SET t a;COPY t s REPLACE',
      'XADD t * f v;RENAME t s',
      'XGROUP DESTROY s g',
    ];
    const more = database === 5 ? ['MOVE s 6'] : ['SUNIONSTORE s none', 'SADD t a;SUNIONSTORE s t'];
    await reader.ask(`SELECT ${database}`);
    for (const ending of [...[...lines, ...more].map((line) => line.split(';')), [longDeletion]]) {
      await writer.ask(`SELECT ${database}`, 'DEL s t', 'XGROUP CREATE s g $ MKSTREAM');
      const reply = reader.ask('XREADGROUP GROUP g c BLOCK 0 STREAMS s >');
      await untilBlocked(t, nodes[1], 1);
      await writer.ask(...ending);
      t.regex(`${await reply}`, /^-(NOGROUP|WRONGTYPE|UNBLOCKED)/, `${ending}`);
    }
  });

test('a pop waits only for its own database, and takes the first of its keys that has elements', async (t) => {
  const [writer, waiter] = await connectionsAt(t, nodes);
  const reply = waiter.ask('SELECT 3', 'BLPOP numbered 0');
  await untilBlocked(t, nodes[1], 1);
  await writer.ask('RPUSH numbered zero', 'SELECT 3', 'RPUSH numbered three');
  t.deepEqual(await reply, ['numbered', 'three']);
  t.deepEqual(await waiter.ask('RPUSH b 1', 'RPUSH c 2', 'BLPOP a b c 0'), ['b', '1']);
});

test('a pop ends at its timeout, before the commands behind it, and never waits in a transaction', async (t) => {
  const client = await connectionAt(t, nodes[2]);
  const startMs = performance.now();
  t.deepEqual(await client.pipeline('BLPOP late 0.05', 'RPUSH late a', 'LPOP late'), [null, 1, 'a']);
  t.true(performance.now() - startMs >= 49);
  t.deepEqual(await client.ask('MULTI', 'BLPOP late 0', 'EXEC'), [null]);
  t.is(await client.ask(['EVAL', 'return redis.call("blpop", KEYS[1], 0)', '1', 'late']), null);
  t.regex(`${await client.ask('SET text a', 'BLPOP text 0')}`, /^-WRONGTYPE/);
});

test('the waiters of one node are served in the order in which they came', async (t) => {
  const pusher = await connectionAt(t, nodes[0]);
  const waiters = [];
  for (let count = 1; count <= 4; count++) waiters.push(await block(t, nodes[1], 'BLPOP fair 0', count));
  // This read ends after their first attempts, which found nothing.
  await (await connectionAt(t, nodes[1])).ask('LPOP fair');
  await pusher.ask('RPUSH fair 0');
  t.deepEqual(await waiters[0].reply, ['fair', '0']);
  await pusher.ask('RPUSH fair 1 2 3');
  t.deepEqual(
    await Promise.all(waiters.map(({ reply }) => reply)),
    ['0', '1', '2', '3'].map((job) => ['fair', job]),
  );
});

test('workers at all nodes, whose waits keep timing out, get each job exactly once', async (t) => {
  const jobs = Array.from({ length: 40 }, (_, at) => `${at}`);
  const done: string[] = [];
  const workers = (await connectionsAt(t, [...nodes, ...nodes])).map(async (worker) => {
    while (done.length < jobs.length) {
      const popped = (await worker.ask('BLPOP even odd 0.005')) as string[] | null;
      if (popped !== null) done.push(popped[1]);
    }
  });
  const pushers = await connectionsAt(t, nodes);
  for (const [at, job] of jobs.entries()) await pushers[at % 3].ask(`RPUSH ${at % 2 === 0 ? 'even' : 'odd'} ${job}`);
  await Promise.all(workers);
  t.deepEqual(done.sort(), jobs.sort());
});

test('nothing is popped for a client that has gone', async (t) => {
  const gone = await block(t, nodes[1], 'BLPOP left 0');
  const next = await block(t, nodes[1], 'BLPOP left 0', 2);
  gone.connection.raw.close();
  await t.throwsAsync(gone.reply);
  await untilBlocked(t, nodes[1], 1);
  await (await connectionAt(t, nodes[0])).ask('RPUSH left job');
  t.deepEqual(await next.reply, ['left', 'job']);
});

test('a client that closes its side during a pop either gets the element, or leaves it in the list', async (t) => {
  const pusher = await connectionAt(t, nodes[0]);
  for (const node of nodes) {
    await pusher.ask('DEL half', 'RPUSH half job other');
    const socket = connect(node.redisPort, '127.0.0.1');
    socket.setEncoding('latin1').end(`AUTH ${PASSWORD}\r\nBLPOP half 0\r\n`);
    let said = '';
    for await (const chunk of socket) said += chunk;
    t.deepEqual(await pusher.ask('LRANGE half 0 -1'), said.includes('job') ? ['other'] : ['job', 'other']);
  }
});

test('a client that closes its side while it waits is disconnected without a reply', async (t) => {
  for (const line of ['BZPOPMIN quiet 0', 'XREAD BLOCK 0 STREAMS quiet $']) {
    const socket = connect(nodes[0].redisPort, '127.0.0.1');
    socket.setEncoding('latin1').write(`AUTH ${PASSWORD}\r\n${line}\r\nPING\r\n`);
    await untilBlocked(t, nodes[0], 1);
    let said = '';
    for await (const chunk of socket.end()) said += chunk;
    t.is(said, '+OK\r\n', line);
  }
});

test('CLIENT UNBLOCK ends a wait at another node with nil or an error, and the connection goes on', async (t) => {
  const [other, waiter] = await connectionsAt(t, nodes);
  const id = await waiter.ask('CLIENT ID');
  for (const [line, reason, wanted] of [
    ['BLPOP idle 0', '', null],
    ['XREAD BLOCK 0 STREAMS idle $', ' timeout', null],
    ['BZPOPMIN idle 0', ' ERROR', '-UNBLOCKED client unblocked via CLIENT UNBLOCK'],
  ] as const) {
    const replies = waiter.pipeline(line, 'PING');
    await untilBlocked(t, nodes[1], 1);
    t.is(await other.ask(`CLIENT UNBLOCK ${id}${reason}`), 1);
    t.deepEqual(await replies, [wanted, '+PONG']);
  }
  t.is(await other.ask(`CLIENT UNBLOCK ${id}`), 0);
  t.regex(`${await other.ask(`CLIENT UNBLOCK ${id} NOW`)}`, /TIMEOUT or ERROR/);
  t.regex(`${await other.ask('CLIENT UNBLOCK it')}`, /not an integer/);
});

test('a node that stops ends its waits, and the waiters of the others go on', async (t) => {
  const keys = Array.from({ length: 12 }, (_, at) => `last${at}`);
  const waiters = [];
  for (const [at, key] of keys.entries()) waiters.push(await block(t, nodes[1], `BLPOP ${key} 0`, at + 1));
  const ended = await block(t, nodes[2], 'BLPOP last0 0');
  await new Promise((resolve) => nodes[2].node.drain(resolve));
  await t.throwsAsync(ended.reply, undefined, 'the connection closes without a reply');
  await (await connectionAt(t, nodes[0])).ask(...keys.map((key) => `RPUSH ${key} job`));
  t.deepEqual(
    await Promise.all(waiters.map(({ reply }) => reply)),
    keys.map((key) => [key, 'job']),
  );
});

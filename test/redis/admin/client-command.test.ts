import { connect } from 'node:net';
import test from 'ava';
import { RedisStage } from '../../harness/simulator/world/redis-stage.js';
import { RealNode } from '../../harness/support/real-node.js';
import { PASSWORD } from '../support/node-client.js';

test('CLIENT REPLY leaves out replies on every path, and the commands still run', async (t) => {
  const node = await RealNode.start({});
  t.teardown(() => node.stop());
  for (const database of [0, 16]) {
    const lines = `AUTH ${PASSWORD}, SELECT ${database}, CLIENT REPLY SKIP, INCR n, ECHO a, INCR n, CLIENT REPLY OFF, INCR n,
      NOPE, HSET h ${'f'.repeat(30_000)} v, CLIENT REPLY SKIP, MGET n m, PING, HRANDFIELD h -50,
      CLIENT REPLY ON, INCR n, CLIENT REPLY MAYBE, CLIENT REPLY OFF, RESET, QUIT`;
    const socket = connect(node.redisPort, '127.0.0.1');
    let said = '';
    socket.write(`${lines.split(/,\s+/).join('\r\n')}\r\n`);
    for await (const chunk of socket) said += chunk;
    t.is(said.replaceAll('\r\n', ' '), '+OK +OK $1 a :2 +OK :4 -ERR syntax error +RESET +OK ');
  }
});

test('a node warns once of a client that gets CROSSSLOT', async (t) => {
  const stage = new RedisStage({ nodes: 1 });
  await stage.call('n1', ['CLIENT', 'SETNAME', 'worker'], ['EVAL', 'return redis.call("get", "b")', '1', 'a']);
  await stage.call(stage.connect('n1'), ['SMOVE', 'a', 'b', 'm']);
  t.is(stage.cluster.ports('n1').telemetry.logged('crossslot'), 1);
  t.regex(stage.cluster.log(), /crossslot.*worker.*--atomic/);
});

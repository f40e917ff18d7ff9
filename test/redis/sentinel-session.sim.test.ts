import test from 'ava';
import { redisPassword } from '../../src/redis/endpoint/password.js';
import { SimCluster, type SimClusterOptions } from '../harness/simulator/world/sim-cluster.js';
import { SIM_SENTINEL_PORT } from '../harness/simulator/world/sim-redis.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';

const AUTH = `AUTH ${redisPassword(TEST_KEYS.client.secret)}`;

/** A connection to the first of three sentinels. `say` sends inline commands, and returns the replies with blanks for line ends. */
function connectToSentinel(sentinel: SimClusterOptions['sentinel'] = true) {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 3, redis: true, sentinel });
  cluster.start();
  cluster.awaitReady();
  world.run(world.nowMs + 1000);
  let [heard, isClosed] = ['', false];
  const connection = world.createPorts('app').transport.connect(
    { host: 'n1', port: SIM_SENTINEL_PORT },
    {
      onData: (bytes, _view, start, end) => {
        heard += Buffer.from(bytes.subarray(start, end));
      },
      onClose: () => {
        isClosed = true;
      },
    },
  );
  world.run(world.nowMs + 100);
  const say = (...lines: string[]): string => {
    heard = '';
    const bytes = Buffer.from(lines.map((line) => `${line}\r\n`).join(''));
    connection.write(bytes, 0, bytes.length);
    world.run(world.nowMs + 100);
    return heard
      .replaceAll(/\$\d+\r\n/g, '')
      .replaceAll('\r\n', ' ')
      .trim();
  };
  return { world, cluster, say, isClosed: () => isClosed };
}

test('the Sentinel port asks for the Redis password, and closes a connection that gives none', (t) => {
  const { world, say, isClosed } = connectToSentinel();
  t.regex(say('SENTINEL MASTERS'), /^-NOAUTH .*sentinel password/);
  t.regex(say('HELLO 3'), /^-NOAUTH/);
  t.regex(say('AUTH wrong', 'PING'), /^-WRONGPASS .* -NOAUTH/);
  world.run(world.nowMs + 12_000);
  t.true(isClosed());
});

test('an open Sentinel port answers without a password, but never a data command', (t) => {
  const { say } = connectToSentinel('open');
  t.regex(say('HELLO 3'), /^%6 .* mode sentinel /);
  t.regex(say('SENTINEL MASTER sim'), /^%8 name sim ip n\d port 6379 .* flags master .* num-other-sentinels 2$/);
  for (const command of ['GET a', 'SET a 1', 'SELECT 1', 'EVAL return 0', 'PUBLISH a b', 'CLIENT LIST', AUTH, 'GET a'])
    t.regex(say(command), command === AUTH ? /^\+OK$/ : /^-ERR unknown command .* Sentinel port/);
});

test('a sentinel lists the other sentinels and no replicas, and knows only the name of its cluster', (t) => {
  const { say } = connectToSentinel();
  t.is(say(AUTH, 'PING', 'ROLE', 'SENTINEL REPLICAS sim', 'SENTINEL SLAVES sim'), '+OK +PONG *2 sentinel *1 sim *0 *0');
  t.regex(say('SENTINEL SENTINELS sim'), /^\*2 \*10 .* ip n2 port 26379 .* ip n3 port 26379 .* flags sentinel$/);
  t.regex(say('INFO'), /redis_mode:sentinel .* master0:name=sim,status=ok,address=n\d:6379,slaves=0,sentinels=3$/);
  t.is(say('SENTINEL GET-MASTER-ADDR-BY-NAME mymaster'), '*-1');
  t.regex(say('SENTINEL MASTER mymaster'), /^-ERR No such master .* named sim$/);
  t.regex(say('SENTINEL FAILOVER sim'), /^-ERR unknown subcommand .* Try SENTINEL HELP/);
  t.regex(say('SENTINEL HELP'), /^\*15 .* \+MASTER <name> /);
  t.is(
    say('SUBSCRIBE a', 'PSUBSCRIBE *', 'PING', 'UNSUBSCRIBE'),
    '*3 subscribe a :1 *3 psubscribe * :2 *2 pong  *3 unsubscribe a :1',
  );
});

test('a sentinel without a majority sends a client on to the next, and denies only a wrong name', (t) => {
  const { world, cluster, say } = connectToSentinel('open');
  for (const name of ['n2', 'n3']) cluster.crash(name);
  world.run(world.nowMs + 1000);
  for (const name of ['sim', 'sim.zone'])
    t.regex(say(`SENTINEL GET-MASTER-ADDR-BY-NAME ${name}`), /^-IDONTKNOW .* no majority .* ask another one$/);
  t.is(say('SENTINEL GET-MASTER-ADDR-BY-NAME mymaster'), '*-1');
});

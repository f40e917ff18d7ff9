import test from 'ava';
import { ALL_PORTS } from '../../src/redis/commands/core/command-facts.js';
import { LOGINS, RedisVictim, respOf } from '../harness/fuzz/redis-victim.js';

/** What libraries send before their first command. `?` marks a command whose error they ignore. */
const GREETINGS = {
  rueidis: `HELLO 3 AUTH default PASSWORD SETNAME shop, CLIENT TRACKING ON OPTIN, CLIENT NO-TOUCH ON, CLIENT NO-EVICT ON,
    CLIENT SETINFO LIB-NAME rueidis, CLIENT SETINFO LIB-VER 1.0.76`,
  'rueidis with a broadcast': 'HELLO 3 AUTH default PASSWORD, CLIENT TRACKING ON PREFIX a: BCAST NOLOOP',
  'go-redis': `HELLO 3 AUTH default PASSWORD, CLIENT SETNAME shop, ?CLIENT MAINT_NOTIFICATIONS ON,
    CLIENT SETINFO LIB-NAME go-redis(,go1.24), COMMAND`,
  Jedis: 'AUTH PASSWORD, CLIENT SETNAME shop, CLIENT SETINFO LIB-NAME jedis, CLIENT SETINFO LIB-VER 5.2.0, PING',
  Lettuce: 'HELLO 3 AUTH default PASSWORD SETNAME shop, CLIENT SETINFO lib-name Lettuce, ROLE',
  'StackExchange.Redis': 'AUTH PASSWORD, CLIENT SETNAME shop, CLIENT ID, ?CONFIG GET timeout, INFO server, SUBSCRIBE a',
  'redis-rb': 'HELLO 3 AUTH default PASSWORD, CLIENT SETNAME shop, CLIENT GETNAME, ROLE',
  'redis-cli': 'AUTH PASSWORD, COMMAND DOCS ping, RESET',
};

test('every port accepts the greetings of client libraries', async (t) => {
  const victim = new RedisVictim(1);
  for (const [library, text] of Object.entries(GREETINGS)) {
    const lines = text.replace('PASSWORD', LOGINS[1][1] as string).split(/,\s+/);
    for (const port of ALL_PORTS) {
      const input = respOf([...lines.map((line) => line.replace(/^\?/, '').split(' ')), ['QUIT']]);
      const [answer] = await victim.send(port, [input], 500);
      const errors = answer.split('\r\n').filter((line) => /^-[A-Z]/.test(line));
      const ignored = lines.filter((line) => line.startsWith('?')).map((line) => line.split(' ')[1]);
      const unexpected = errors.filter(
        (error) => !ignored.some((word) => error.includes(word) || /CONFIG/.test(error)),
      );
      t.deepEqual(unexpected, [], `${library} at the ${port} port`);
      t.regex(answer, /\+OK\r\n/);
    }
  }
});

test('a sentinel refuses what the table does not list for it, and bad options of what it serves', async (t) => {
  const victim = new RedisVictim(1);
  const lines = [
    'CLIENT CACHING YES',
    'CLIENT LIST',
    'CLIENT REPLY OFF',
    'GET a',
    'CLIENT TRACKING maybe',
    'CLIENT NO-TOUCH 1',
  ];
  const answers = await victim.send(
    'sentinel',
    lines.map((line) => respOf([LOGINS[0], line.split(' ')])),
    100,
  );
  for (const answer of answers.slice(0, 4)) t.regex(answer, /-ERR unknown command .*this is the Sentinel port/);
  for (const answer of answers.slice(4)) t.regex(answer, /-ERR syntax error/);
});

test('at the cluster port, HELLO, ROLE and INFO give each node the role that the map gives it', async (t) => {
  const victim = new RedisVictim(3);
  await victim.world.play(victim.world.nowMs + 1500);
  const rolesAt = async (host: string, port: 'plain' | 'cluster' = 'cluster') => {
    const inputs = ['HELLO', 'ROLE', 'INFO replication', 'CLUSTER NODES'].map((line) =>
      respOf([LOGINS[1], line.split(' ')]),
    );
    const [hello, role, info, nodes] = await victim.send(port, inputs, 100, host);
    const master = /(\w+):\d+@0 (?:myself,)?master/.exec(nodes)?.[1];
    const said = [
      /role\r\n\$\d+\r\n(\w+)/.exec(hello)?.[1],
      /\$\d+\r\n(\w+)/.exec(role)?.[1],
      /role:(\w+)/.exec(info)?.[1],
    ];
    return { master, said, followed: /master_host:(\w+)/.exec(info)?.[1] };
  };
  let hosts = victim.cluster.names;
  while (hosts.length > 1) {
    const { master = '' } = await rolesAt(hosts[0]);
    t.true(hosts.includes(master));
    for (const host of hosts) {
      const said = host === master ? ['master', 'master', 'master'] : ['replica', 'slave', 'slave'];
      t.deepEqual(await rolesAt(host), { master, said, followed: host === master ? undefined : master });
      t.deepEqual((await rolesAt(host, 'plain')).said, ['master', 'master', 'master']);
    }
    victim.cluster.crash(master, { powerLoss: false });
    hosts = hosts.filter((host) => host !== master);
    await victim.world.play(victim.world.nowMs + 5000);
  }
});

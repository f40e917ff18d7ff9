import test from 'ava';
import { ALL_PORTS, type Port } from '../../src/redis/commands/core/command-facts.js';
import { LOGINS, RedisVictim, respOf } from '../harness/fuzz/redis-victim.js';

type Greeting = { readonly hello: string } & Partial<Record<Port, string>>;

const RUEIDIS = 'CLIENT SETINFO LIB-NAME rueidis, CLIENT SETINFO LIB-VER 1.0.76';
const RUEIDIS_EVENTS = '+sentinel +slave -sdown +sdown +switch-master +reboot';
const MAINTENANCE = '?client maint_notifications on moving-endpoint-type internal-ip';

/** What libraries send before their first command: `hello` at every port, and then that port's part. `?` marks a command whose error they ignore. */
const GREETINGS: Readonly<Record<string, Greeting>> = {
  // Recorded from these three.
  'rueidis 1.0.76': {
    hello: `HELLO 3 AUTH shop PASSWORD, CLIENT TRACKING ON OPTIN, ${RUEIDIS}`,
    plain: '?CLUSTER SLOTS',
    cluster: 'CLUSTER SLOTS',
    sentinel: `UNSUBSCRIBE ${RUEIDIS_EVENTS}, PING, SENTINEL SENTINELS NAME, SENTINEL GET-MASTER-ADDR-BY-NAME NAME,
      SUBSCRIBE ${RUEIDIS_EVENTS}`,
  },
  'rueidis with options': {
    hello: `HELLO 3 AUTH shop PASSWORD SETNAME shop, CLIENT TRACKING ON PREFIX a: BCAST, CLIENT NO-TOUCH ON,
      CLIENT NO-EVICT ON, ${RUEIDIS}`,
  },
  'go-redis 9.22': {
    hello: `hello 3 auth default PASSWORD, client setinfo LIB-NAME go-redis(,go1.26.3), client setinfo LIB-VER 9.22.0`,
    plain: MAINTENANCE,
    cluster: `${MAINTENANCE}, cluster slots, command`,
    sentinel:
      'sentinel get-master-addr-by-name NAME, sentinel sentinels NAME, subscribe +switch-master +replica-reconf-done',
  },
  'Jedis 7.5': {
    hello: 'AUTH PASSWORD, CLIENT SETINFO LIB-NAME jedis, CLIENT SETINFO LIB-VER 7.5.3',
    cluster: 'CLUSTER SLOTS',
    sentinel: 'SENTINEL GET-MASTER-ADDR-BY-NAME NAME, SUBSCRIBE +switch-master',
  },
  // The kinds of command that other libraries add.
  'a name and a role': { hello: 'HELLO 3 AUTH default PASSWORD, CLIENT SETNAME shop, CLIENT GETNAME, ROLE' },
  'a look at the server': { hello: 'AUTH PASSWORD, CLIENT ID, ?CONFIG GET timeout, INFO server, SUBSCRIBE a' },
  'a console': { hello: 'AUTH PASSWORD, COMMAND DOCS ping, RESET' },
};

test('every port accepts the greetings of client libraries', async (t) => {
  const victim = new RedisVictim(1);
  const [masters] = await victim.send('sentinel', [respOf([LOGINS[1], ['ROLE']])], 500);
  const name = masters.split('\r\n')[6];
  for (const [library, greeting] of Object.entries(GREETINGS)) {
    for (const port of ALL_PORTS) {
      const text = [greeting.hello, greeting[port] ?? [], 'QUIT'].flat().join(', ');
      const lines = text
        .replace('PASSWORD', `${LOGINS[1][1]}`)
        .replaceAll(/ NAME\b/g, ` ${name}`)
        .split(/,\s+/);
      const [answer] = await victim.send(port, [respOf(lines.map((line) => line.replace(/^\?/, '').split(' ')))], 500);
      const ignored = lines.flatMap((line) => (line.startsWith('?') ? line.slice(1).split(' ', 2) : []));
      const errors = answer.split('\r\n').filter((line) => /^-[A-Z]/.test(line));
      const refused = errors.filter((error) => !ignored.some((word) => error.includes(`'${word}'`)));
      t.deepEqual(refused, [], `${library} at the ${port} port`);
      t.regex(answer, /\+OK\r\n/);
      t.notRegex(answer, /^\*-1\r$/m, 'the sentinel knows the name');
    }
  }
});

test('the plain port refuses CLUSTER in the words by which rueidis knows a single server', async (t) => {
  const [answer] = await new RedisVictim(1).send('plain', [respOf([LOGINS[1], ['CLUSTER', 'SLOTS']])], 100);
  t.regex(answer, /-ERR unknown command 'CLUSTER'/);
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
    'PING a b',
  ];
  const answers = await victim.send(
    'sentinel',
    lines.map((line) => respOf([LOGINS[0], line.split(' ')])),
    100,
  );
  for (const answer of answers.slice(0, 4)) t.regex(answer, /-ERR unknown command .*this is the Sentinel port/);
  for (const answer of answers.slice(4)) t.regex(answer, /-ERR (syntax error|wrong number of arguments)/);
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

import test from 'ava';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

function program(stage: RedisStage, database: number): (node: string, lines: string) => Promise<string> {
  return async (node, lines) => {
    const commands = lines.split(', ').map((line) => line.split(' '));
    await stage.call(node, ['SELECT', `${database}`]);
    const replies = [];
    for (const words of commands) replies.push(`${await stage.call(node, words)}`.trim().replaceAll('\r\n', ' '));
    return replies.join(', ');
  };
}

for (const database of [0, 16]) {
  test(`in database ${database} a hash ends with its last field, and its key has an expiry of its own`, async (t) => {
    const stage = new RedisStage({ nodes: 3, partitions: 4 });
    const { world } = stage;
    const ask = program(stage, database);
    t.is(
      await ask('n1', 'HSETEX h EX 1 FIELDS 1 a 1, HSETEX h EX 3 FIELDS 1 b 2, TTL h, PERSIST h'),
      ':1, :1, :-1, :0',
    );
    t.is(await ask('n2', 'COPY h kept, EXPIRE h 100, COPY h c, RENAME c moved, TTL moved'), ':1, :1, :1, +OK, :100');
    t.is(await ask('n3', 'READONLY, TTL kept, READWRITE, HTTL moved FIELDS 2 a b'), '+OK, :-1, +OK, *2 :1 :3');
    t.is(await ask('n1', 'HSET kept lasting 1, COPY kept brief, PEXPIRE brief 500'), ':1, :1, :1');
    stage.cluster.crash('n1');
    await world.play(world.nowMs + 2000);
    t.is(await ask('n2', 'HGETALL h, HLEN moved, HRANDFIELD h -2, EXISTS brief'), '*2 $1 b $1 2, :1, *2 $1 b $1 b, :0');
    await world.play(world.nowMs + 1000);
    t.is(await ask('n3', 'DBSIZE, SCAN 0, EXISTS h, TYPE moved'), ':1, *2 $1 0 *1 $4 kept, :0, +none');
    t.is(await ask('n3', 'HSET h a 1, TTL h, HKEYS kept'), ':1, :-1, *1 $7 lasting');
  });

  test(`in database ${database} expired fields give their memory back without traffic, also after a restart`, async (t) => {
    const stage = new RedisStage({ nodes: 1, partitions: 4 });
    const { world, cluster } = stage;
    const ask = program(stage, database);
    const pairs = Array.from({ length: 1500 }, (_, at) => `${at} value`).join(' ');
    t.is(await ask('n1', `HSET h lasting 1, HSETEX h EX 3 FIELDS 1500 ${pairs}`), ':1, :1');
    // MEMORY USAGE reads no field.
    const bytes = async (): Promise<number> => Number((await ask('n1', 'MEMORY USAGE h')).slice(1));
    t.true((await bytes()) > 20_000);
    cluster.crash('n1');
    cluster.start(['n1']);
    await world.play(world.nowMs + 5000);
    const left = await bytes();
    t.true(left > 0 && left < 100, `${left}`);
  });
}

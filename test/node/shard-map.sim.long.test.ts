import { parseUrl } from '@memdb/protocol';
import { redisPassword } from '../../src/redis/endpoint/password.js';
import type { BackupStage } from '../backup/backup-stage.js';
import { staged } from '../client/support/staged.js';
import { RedisConnection } from '../harness/simulator/actors/redis-connection.js';
import { SIM_CLUSTER_PORT, SIM_REDIS_PORT, SIM_SENTINEL_PORT } from '../harness/simulator/world/sim-redis.js';
import { operatorOf } from '../provisioning/staged-applications.js';

const OPTIONS = { nodes: 3, hasOneOrder: true, redis: true, sentinel: true, redisCluster: 'nodes' } as const;

/** Creates an application, and returns ways to ask as its Redis client. */
async function application(stage: BackupStage, name: string) {
  const { clientUrl } = await operatorOf(stage).create(name, { memory: '1MiB', databases: 1 });
  const connect = async (host: string, port: number) => {
    const connection = new RedisConnection(
      stage.ports,
      host,
      [['AUTH', redisPassword(parseUrl(clientUrl).secret)]],
      port,
    );
    await connection.settled;
    const say = (line: string) =>
      new Promise<string>((resolve) => connection.send([line.split(' ')], (_, reply) => resolve(`${reply}`)));
    return { connection, say };
  };
  // The sentinels of a new cluster have yet to learn of each other.
  for (const host of stage.cluster.names) {
    const { say } = await connect(host, SIM_SENTINEL_PORT);
    while (!(await say('SENTINEL SENTINELS sim')).startsWith('*2')) await stage.pause(50);
  }
  /** The nodes that the sentinels and the maps of all nodes name. */
  const named = async (): Promise<string[]> => {
    const questions = [
      [SIM_SENTINEL_PORT, 'SENTINEL GET-MASTER-ADDR-BY-NAME sim'],
      [SIM_CLUSTER_PORT, 'CLUSTER SLOTS'],
    ] as const;
    const answers = stage.cluster.names.flatMap((host) =>
      questions.map(async ([port, line]) => `${/n\d/.exec(await (await connect(host, port)).say(line))}`),
    );
    return [...new Set(await Promise.all(answers))];
  };
  return { connect, named };
}

staged('Sentinel and the map divide idle applications among the replicas', OPTIONS, async (t, stage) => {
  const named: string[] = [];
  for (const name of ['one', 'two', 'three']) named.push(...(await (await application(stage, name)).named()));
  t.deepEqual(named.sort(), ['n1', 'n2', 'n3']);
});

staged(
  'Sentinel and the map follow a proposer, and a subscriber hears only of its death',
  OPTIONS,
  async (t, stage) => {
    const { connect, named } = await application(stage, 'shop');
    const [idle] = await named();
    const [proposer, third] = stage.cluster.names.filter((name) => name !== idle);
    const subscriber = await connect(third, SIM_SENTINEL_PORT);
    await subscriber.say('SUBSCRIBE +switch-master');
    const heard: string[] = [];
    subscriber.connection.onPush = (push) => heard.push(push);
    const { say } = await connect(proposer, SIM_REDIS_PORT);
    for (let tick = 0; tick < 30; tick++) await Promise.all([say('INCR visits'), stage.pause(200)]);
    t.deepEqual(await named(), [proposer]);
    t.deepEqual(heard, []);
    stage.cluster.crash(proposer, {});
    while (heard.length === 0) await stage.pause(100);
    t.regex(heard.join(), new RegExp(`sim ${proposer} 6379 (${idle}|${third}) 6379`));
  },
);

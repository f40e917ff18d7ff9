import { parseUrl } from '@memdb/protocol';
import test from 'ava';
import { Applications } from '../../src/provisioning/applications.js';
import { redisPassword } from '../../src/redis/endpoint/password.js';
import { operatorOptions } from '../harness/simulator/actors/client/application-access.js';
import type { Words } from '../redis/support/raw-redis.js';
import { FAULTS, LONGEST_MS, NODES, Stage } from './support/silence-stage.js';

const COMMANDS: readonly ((count: number) => Words)[] = [
  (count) => ['SET', `plain:${count % 4}`, 'v'],
  (count) => ['GET', `plain:${count % 4}`],
  (count) => ['INCR', `number:${count % 4}`],
  (count) => ['GET', `number:${count % 4}`],
  (count) => ['SET', `new:${count}`, 'v', 'NX'],
  (count) => ['HSET', 'hash', `${count % 10}`, 'v'],
  () => ['HGETALL', 'hash'],
  () => ['SCAN', '0'],
  () => ['PUBLISH', 'news', 'v'],
  (count) => [count % 2 === 0 ? 'SUBSCRIBE' : 'UNSUBSCRIBE', 'quiet'],
  () => ['CLIENT', 'LIST'],
];

/** The greetings of clients of a leaderless database, an atomic one, and an application's store. */
async function greetingsOf({ cluster, ports }: Stage): Promise<Words[][]> {
  const applications = new Applications(operatorOptions(cluster, ports, 10_000));
  const { keyId, secret } = parseUrl((await applications.create('shop', { memory: '8MiB' })).clientUrl);
  return [[], [['SELECT', '16']], [['AUTH', keyId, redisPassword(secret)]]];
}

for (const [what, fault] of Object.entries(FAULTS))
  for (const victim of ['n1', 'n2'])
    test(`Redis clients at the other nodes hardly wait when ${victim} ${what}, or when that ends`, (t) =>
      new Stage().play(async (stage) => {
        const greetings = await greetingsOf(stage);
        // The victim begins as the proposer of every key.
        for (const greeting of greetings) {
          const connection = await stage.connect(victim, ...greeting);
          for (const command of COMMANDS.slice(0, 6))
            for (const count of [0, 1, 2, 3]) await stage.msOf(connection, command(count));
        }
        const slow: string[] = [];
        let isOn = true;
        const repeat = async (node: string, greeting: Words[], command: (count: number) => Words): Promise<void> => {
          const connection = await stage.connect(node, ...greeting);
          for (let count = 4; isOn; count++, await stage.pass(80)) {
            const ms = await stage.msOf(connection, command(count));
            if (ms > LONGEST_MS) slow.push(`${command(count)} at ${node} after ${greeting[0]?.[0]}: ${ms} ms`);
          }
        };
        const sound = NODES.filter((node) => node !== victim);
        const callers = Promise.all(
          sound.flatMap((node) => greetings.flatMap((greeting) => COMMANDS.map((one) => repeat(node, greeting, one)))),
        );
        await stage.pass(300);
        fault(stage.world, victim, true);
        await stage.pass(1200);
        fault(stage.world, victim, false);
        await stage.pass(500);
        isOn = false;
        await callers;
        t.deepEqual(slow, []);
      }));

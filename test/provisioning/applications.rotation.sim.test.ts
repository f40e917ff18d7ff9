import { registerStatus } from '../../src/cli/commands/status.js';
import type { WithUrls } from '../../src/provisioning/applications.js';
import type { BackupStage } from '../backup/backup-stage.js';
import { staged } from '../client/support/staged.js';
import { applicationClient, operatorOptions } from '../harness/simulator/actors/client/application-access.js';
import { runCommand } from '../harness/simulator/actors/command-line.js';
import { managerApp } from '../harness/support/manager-app.js';
import { operatorOf } from './staged-applications.js';

const SMALL = { memory: '1MiB', databases: 1 };
const HOUR_MS = 60 * 60_000;

/** Whether a program can connect with these URLs. */
async function works({ cluster, ports }: BackupStage, access: WithUrls): Promise<boolean> {
  const client = applicationClient(cluster, ports, access);
  const error = await client.contains('k').then(
    () => undefined,
    (error) => error,
  );
  await client.close();
  if (error !== undefined && !/did not prove/.test(error.message)) throw error;
  return error === undefined;
}

staged('a second rotation is refused, and the commands that it names end both secrets', {}, async (t, stage) => {
  const operator = operatorOf(stage);
  const leaked = [await operator.create('shop', SMALL), await operator.rotate('shop')];
  await t.throwsAsync(operator.rotate('shop'), {
    code: 'already-rotating',
    message: /open since 20.*`memdb app rotate shop --finish`.*`memdb app rotate shop`/,
  });
  await operator.finishRotation('shop');
  const renewed = await operator.rotate('shop');
  await operator.finishRotation('shop');
  t.deepEqual(await Promise.all([...leaked, renewed].map((one) => works(stage, one))), [false, false, true]);
});

staged('of two operators who rotate at once, only one gets a secret', { nodes: 3 }, async (t, stage) => {
  await operatorOf(stage).create('shop', SMALL);
  const ends = await Promise.allSettled([operatorOf(stage).rotate('shop'), operatorOf(stage).rotate('shop')]);
  t.deepEqual(ends.map((end) => (end.status === 'fulfilled' ? end.value.state : end.reason.code)).sort(), [
    'already-rotating',
    'rotating',
  ]);
});

staged('at every manager, a retry with its Idempotency-Key is no second rotation', {}, async (t, stage) => {
  const operator = operatorOf(stage);
  await operator.create('shop', SMALL);
  const rotateAtNewManager = async (key: string) => {
    const { context, call } = managerApp({});
    Object.assign(context.options, { applications: { actionsOf: () => operator } });
    Object.assign(context.watcher, { poll: async () => {} });
    const response = await call('POST', '/applications/shop/rotate', undefined, { 'Idempotency-Key': key });
    return (await response.json()) as WithUrls;
  };
  const { clientUrl } = await rotateAtNewManager('first');
  t.like(await rotateAtNewManager('first'), { state: 'rotating', clientUrl });
  t.like(await rotateAtNewManager('second'), { status: 409, code: 'already-rotating' });
  await operator.finishRotation('shop');
  t.like(await rotateAtNewManager('first'), { state: 'active', clientUrl });
  // A script that always sends the same key must not get its old secret as a new one.
  stage.world.jumpWallClock('n1', HOUR_MS);
  const later = await rotateAtNewManager('first');
  t.deepEqual([later.state, later.clientUrl === clientUrl], ['rotating', false]);
});

staged('the status names a rotation that has been open for a day, or for an unknown time', {}, async (t, stage) => {
  const { cluster, ports } = stage;
  const operator = operatorOf(stage);
  const warnings = async (): Promise<string> => {
    const connect = async () => operatorOptions(cluster, ports, 10_000).client;
    return JSON.parse((await runCommand(ports, connect, [registerStatus], ['status', '--json'])).text).warnings.join();
  };
  for (const name of ['shop', 'blog']) await operator.create(name, SMALL);
  await operator.rotate('shop');
  stage.world.jumpWallClock('n1', 23 * HOUR_MS);
  t.notRegex(await warnings(), /rotat/);
  stage.world.jumpWallClock('n1', 2 * HOUR_MS);
  t.regex(await warnings(), /the rotation of shop has been open since 20.*memdb app rotate shop --finish/);
  await operator.finishRotation('shop');
  t.notRegex(await warnings(), /rotat/);
  await operator.registry.change('blog', (held) => ({
    ...(held as NonNullable<typeof held>),
    salts: [held?.salts[0] as string, '12345678-9abc-4def-8123-456789abcdef'],
  }));
  t.regex(await warnings(), /the rotation of blog has been open for an unknown time/);
});

/** `npm run kubernetes`: follows the manual's Kubernetes page under load, in a cluster that the caller names. */
import { Command, InvalidArgumentError } from 'commander';
import { type DoorReport, readLoad } from './load-pod.js';
import { eventually, Namespace } from './namespace.js';
import { Steps } from './steps.js';

/** A client whose URL names one pod waits longer than this in a rolling restart. */
const WAIT_MS_MAX = 20_000;

/** `serves`: the cluster must serve throughout. `stops`: calls may fail. `loses`: the last writes may be given up. */
type Promised = 'serves' | 'stops' | 'loses';

const STEPS: Readonly<Record<string, readonly [Promised, (steps: Steps) => Promise<void>]>> = {
  upgrade: ['serves', (steps) => steps.upgrade()],
  scale: ['serves', (steps) => steps.growAndShrink()],
  keys: ['serves', (steps) => steps.rotateKeys()],
  backup: ['serves', (steps) => steps.backUpAndRestore()],
  'lose-volume': ['serves', (steps) => steps.loseVolume()],
  repair: ['stops', (steps) => steps.repair()],
  reinstall: ['stops', (steps) => steps.reinstall()],
  // Helm 4 refuses to change a field that kubectl has set, so the steps with Helm come before.
  'scale-by-hand': ['serves', (steps) => steps.scaleByHand()],
  promote: ['loses', (steps) => steps.promote()],
};

function parseImage(text: string): string {
  if (!/^[^\s,@]+:[\w.-]+$/.test(text)) throw new InvalidArgumentError('Give REPOSITORY:TAG.');
  return text;
}

/** A Redis client may get an error when its pod goes, since the protocol has no way to repeat a write safely. */
function faultsOf({ name, lost, errors, longestMs }: DoorReport, promised: Promised): string[] {
  return [
    ...(lost.length > 0 && promised !== 'loses'
      ? [`${lost.length} acknowledged writes are lost, such as ${lost[0]}`]
      : []),
    ...(errors.length > 0 && promised === 'serves' && name !== 'redis' ? [`a write has failed: ${errors[0]}`] : []),
    ...(longestMs > WAIT_MS_MAX && promised === 'serves' ? [`a write has waited ${longestMs} ms`] : []),
  ].map((fault) => `${name}: ${fault}`);
}

const command = new Command('npm run kubernetes --')
  .argument('[steps...]', `after the installation, only these: ${Object.keys(STEPS).join(', ')}`)
  .requiredOption(
    '--context <name>',
    'the context of your kubeconfig in which a new namespace is made, and then deleted',
  )
  .requiredOption('--image <repository:tag>', 'the image of this checkout, which that cluster can pull', parseImage)
  .option('--from-chart <folder>', 'install the chart of an earlier release first')
  .option('--from-image <repository:tag>', 'the image of that release', parseImage)
  .option('--keep', 'do not delete the namespace')
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
  .parse();
const { context, image, fromChart, fromImage, keep } = command.opts();
if (context.trim() === '') command.error('error: --context is empty, and the check never takes the current context');
if ((fromChart === undefined) !== (fromImage === undefined))
  command.error('error: give both --from-chart and --from-image');
for (const name of command.args) if (!Object.hasOwn(STEPS, name)) command.error(`error: there is no step ${name}`);
const isWanted = (name: string): boolean =>
  command.args.length === 0 || command.args.includes(name) || (name === 'upgrade' && fromChart !== undefined);

const say = (text: string): void => console.log(`[${Math.round(process.uptime())} s] ${text}`);
const namespace = new Namespace(context);
await namespace.create();
const cleanUp = async (): Promise<void> => (keep ? undefined : await namespace.remove());
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void cleanUp().finally(() => process.exit(1)));
const faults: string[] = [];
try {
  say(`install, in the namespace ${namespace.name}`);
  const steps = new Steps(namespace, image);
  await steps.install(fromChart && { chart: fromChart, image: fromImage });
  for (const [name, [promised, run]] of Object.entries(STEPS).filter(([name]) => isWanted(name))) {
    say(name);
    await run(steps);
    for (const door of await (promised === 'serves' ? readLoad(namespace) : eventually(() => readLoad(namespace)))) {
      const { acknowledged, lost, errors, longestMs } = door;
      say(`  ${door.name}: ${errors.length} failed, longest ${longestMs} ms; ${lost.length} of ${acknowledged} lost`);
      faults.push(...faultsOf(door, promised).map((fault) => `${name}: ${fault}`));
    }
  }
} catch (error) {
  faults.push(error instanceof Error ? `${error.stack}` : String(error));
  console.log(await namespace.kubectl('get', 'pods,events').catch(String));
  console.log(await namespace.kubectl('logs', '--selector=app', '--prefix', '--ignore-errors').catch(String));
} finally {
  await cleanUp();
}
say(faults.length === 0 ? 'passed' : `failed:\n${faults.join('\n')}`);
process.exitCode = Number(faults.length > 0);

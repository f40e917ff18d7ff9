import { setTimeout as sleep } from 'node:timers/promises';
import { type Outage, outagesChartOf } from '../chart.js';
import type { Context } from '../context.js';
import { CONTENDERS, type Machine, type RunningStore } from '../peers/contenders.js';
import { aligned } from '../report.js';
import { Saboteur } from '../saboteur.js';
import { spread } from '../statistics.js';

/** Half of the callers write, and the others read. */
const [CALLERS, KEYS, PAUSE_MS, WARM_MS] = [8, 100, 5, 2000];
/** A fault ends when no call has failed or been slow for `CALM_MS`, or at the latest after `FAULT_MS_MAX`. */
const [SLOW_MS, CALM_MS, FAULT_MS_MAX] = [250, 2000, 10_000];
const VALUE = 'v'.repeat(100);

interface Loss {
  readonly title: string;
  cause(machine: Machine, saboteur: Saboteur): Promise<void> | void;
}

const signal = ({ pids }: Machine, name: string): void => {
  for (const pid of pids) process.kill(pid, name);
};

export const LOSSES: Readonly<Record<string, Loss>> = {
  kill: {
    title: 'killed',
    // The callers pause between their calls. So the machine first stands for a moment, and each then has a call under way.
    async cause(machine) {
      signal(machine, 'SIGSTOP');
      await sleep(2 * PAUSE_MS);
      signal(machine, 'SIGKILL');
    },
  },
  freeze: { title: 'frozen', cause: (machine) => signal(machine, 'SIGSTOP') },
  cut: { title: 'cut off', cause: ({ ports }, saboteur) => saboteur.cause({ cutOffPorts: ports }) },
};

interface Felt {
  readonly longestMs: number;
  /** The calls that have failed, or had no answer when the fault ended. */
  readonly failed: number;
}

/** Light callers use each store while its busiest machine is lost. Each round has new servers. */
export async function measureLostNodes(
  context: Context,
  losses: readonly string[],
  contenders: readonly string[],
): Promise<void> {
  const { children, options } = context;
  const saboteur = new Saboteur(children);
  const outages: Outage[] = [];
  for (const loss of losses.map((name) => LOSSES[name]))
    for (const { title, start } of contenders.map((name) => CONTENDERS[name])) {
      const rounds: Felt[] = [];
      while (rounds.length < options.rounds) {
        const store = await start(children);
        rounds.push(await observe(store, async () => loss.cause(await store.busiestMachine(), saboteur)));
        store.closeClient();
        await children.killAll();
        saboteur.cause({});
        context.progress(`${title}, ${loss.title}: ${JSON.stringify(rounds.at(-1))}`);
      }
      const [longestMs, failed] = [rounds.map((felt) => felt.longestMs), rounds.map((felt) => felt.failed)].map(spread);
      outages.push({ fault: loss.title, store: title, longestMs, failed });
    }
  const cell = ({ median, min, max }: Outage['failed']): string =>
    min === max ? `${median}` : `${median} (${min} – ${max})`;
  const lines = outages.map(({ fault, store, longestMs, failed }) => [
    `${store}, ${fault}`,
    cell(longestMs),
    cell(failed),
  ]);
  context.notes.push(...aligned([['one machine of three is lost', 'longest call, ms', 'failed calls'], ...lines]));
  context.chart = outagesChartOf(outages, FAULT_MS_MAX);
}

async function observe(store: RunningStore, cause: () => Promise<void>): Promise<Felt> {
  /** By caller: when its open call began. */
  const open = new Map<number, number>();
  let [longestMs, failed, troubleMs, isOver] = [0, 0, 0, false];
  const repeat = async (caller: number): Promise<void> => {
    for (let count = 0; !isOver; count++, await sleep(PAUSE_MS)) {
      const [key, beganMs] = [`key:${caller >> 1}:${count % KEYS}`, performance.now()];
      open.set(caller, beganMs);
      const hasFailed = await (caller % 2 === 0 ? store.set(key, VALUE) : store.get(key)).then(
        () => false,
        () => true,
      );
      const nowMs = performance.now();
      open.delete(caller);
      longestMs = Math.max(longestMs, nowMs - beganMs);
      if (hasFailed) failed++;
      if (hasFailed || nowMs - beganMs > SLOW_MS) troubleMs = nowMs;
    }
  };
  for (let caller = 0; caller < CALLERS; caller++) void repeat(caller);
  await sleep(WARM_MS);
  [longestMs, failed] = [0, 0];
  await cause();
  const faultMs = performance.now();
  troubleMs = faultMs;
  const openMs = (): number[] => [...open.values()].map((ms) => performance.now() - ms).filter((ms) => ms > SLOW_MS);
  const isCalm = (): boolean => performance.now() - troubleMs > CALM_MS && openMs().length === 0;
  while (!isCalm() && performance.now() - faultMs < FAULT_MS_MAX) await sleep(50);
  isOver = true;
  const unanswered = openMs();
  return {
    longestMs: Math.round(Math.min(FAULT_MS_MAX, Math.max(longestMs, ...unanswered))),
    failed: failed + unanswered.length,
  };
}

import { type Client, MemDbError } from '@memdb/client';
import { Applications } from '../../../../../src/provisioning/applications.js';
import { CliError } from '../../../../../src/terminal/cli-error.js';
import { LimitLedger } from '../../checks/limit-ledger.js';
import type { WorkloadContext } from '../../run/workload.js';
import type { SimPorts } from '../../world/sim-world.js';
import { Incidents } from '../collections/incidents.js';
import { applicationClient, operatorOptions } from './application-access.js';
import { ExactCounters } from './exact-counters.js';
import { Program } from './program.js';
import { RECIPES_APPLICATION, Recipes } from './recipes.js';

const [SLOTS, CALLS_MAX] = [4, 40];

interface Limiter {
  readonly ledger: LimitLedger;
  readonly clients: readonly Client[];
}

/** Rate limiters and quotas of programs that lose replies. Half of them lie in an application that is mostly at its limit, beside the recipes. */
export class Limiters extends Incidents {
  override readonly judgeMs: number = 60_000;
  readonly #programs: Program[];
  readonly #ports: SimPorts;
  readonly #exact: ExactCounters = new ExactCounters(this.context, this.random, (ms) => this.pause(ms), '');
  readonly #all: Limiter[] = [];
  readonly #inUse: Limiter[] = [];
  #tenant: Client | undefined;
  #recipes: Recipes | undefined;
  readonly #counts = { adds_admitted: 0, adds_refused: 0, adds_admitted_at_limit: 0 };

  constructor(context: WorkloadContext) {
    super(context, 'limiters', 1);
    this.#programs = [1, 2].map((number) => new Program(context, `limiters.client${number}`));
    this.#ports = context.world.createPorts('limiters.tenant', true);
    void this.#createApplication();
  }

  get activity(): Record<string, number> {
    return { ...this.#counts, ...this.#recipes?.activity };
  }

  async #createApplication(): Promise<void> {
    const { cluster } = this.context;
    const operator = new Applications(operatorOptions(cluster, this.#ports, 1500));
    const ignore = (error: unknown) =>
      error instanceof MemDbError || error instanceof CliError ? undefined : Promise.reject(error);
    for (let attempts = 0; attempts < 10 && this.#tenant === undefined; attempts++) {
      const access =
        (await operator.create(RECIPES_APPLICATION.name, RECIPES_APPLICATION).catch(ignore)) ??
        (await operator.show(RECIPES_APPLICATION.name).catch(ignore));
      this.#tenant =
        access && applicationClient(cluster, this.#ports, access, { timeoutMs: 1500, connectTimeoutMs: 600_000 });
      await this.pause(200);
    }
    this.#recipes = this.#tenant && new Recipes(this.context, this.#ports, this.#programs[0], this.#tenant);
  }

  protected async stage(): Promise<void> {
    const { random } = this;
    if (random.chance(0.004)) random.pick(this.#programs).disturb();
    const limiter = this.#limiterOf(random.below(SLOTS));
    // The first adds of a limiter are the likeliest to be admitted.
    if (limiter.ledger.calls.length < 4 && random.chance(0.5)) random.pick(this.#programs).loseReplies();
    await Promise.all([
      ...Array.from({ length: random.pick([1, 1, 1, 4]) }, () => this.#tryAdd(limiter)),
      this.#recipes?.stage(),
      this.#exact.call(random.pick(this.#programs).db),
    ]);
  }

  #limiterOf(slot: number): Limiter {
    const { random } = this;
    if ((this.#inUse[slot]?.ledger.calls.length ?? CALLS_MAX) >= CALLS_MAX) {
      const [max, ttlMs] = [BigInt(random.pick([1, 5, 20])), random.pick([0, 1000, 1000])];
      const ledger = new LimitLedger(`limiter-${this.#all.length}`, max, ttlMs, this.context.options.movesClocks);
      const clients = slot % 2 === 1 && this.#tenant ? [this.#tenant] : this.#programs.map(({ db }) => db);
      this.#inUse[slot] = { ledger, clients };
      this.#all.push(this.#inUse[slot]);
    }
    return this.#inUse[slot];
  }

  async #tryAdd({ ledger, clients }: Limiter): Promise<void> {
    const { world } = this.context;
    const [program] = this.#programs;
    const call = ledger.begin(BigInt(this.random.pick([1, 1, 1, 2, 6])), world.nowMs);
    const counter = this.random.pick(clients).counter(ledger.name, { ttlMs: ledger.ttlMs || undefined });
    const result = await program.count(counter.tryAdd(call.amount, { max: ledger.max }));
    const text =
      result instanceof MemDbError ? result : `${result.added}, ${result.remaining} left, wait ${result.retryAfterMs}`;
    program.note(ledger.name, `tryAdd ${call.amount} to ${ledger.name} from ${call.begunAtMs}: ${text}`);
    if (result instanceof MemDbError) {
      if (result.outcome === 'not-applied') call.result = 'void';
      return;
    }
    Object.assign(call, { result, endedAtMs: world.nowMs });
    this.#counts[result.added ? 'adds_admitted' : 'adds_refused']++;
    if (result.added && this.#recipes?.isFull && clients[0] === this.#tenant) this.#counts.adds_admitted_at_limit++;
  }

  async judge(): Promise<void> {
    const { world, broken } = this.context;
    this.#exact.judge();
    await this.#recipes?.judge('all');
    await Promise.all(
      this.#all.map(async ({ ledger, clients }) => {
        for (const problem of ledger.problems()) broken.add(problem, ledger.name);
        const begunAtMs = world.nowMs;
        const sum = await clients[0].counter(ledger.name).get({ timeoutMs: 20_000 });
        const [least, most] = ledger.boundsOfSum(begunAtMs, world.nowMs);
        if (sum < least || sum > most || (sum > ledger.max && ledger.ttlMs === 0))
          broken.add(`it ends at ${sum}, and not at ${least} to ${most}, of at most ${ledger.max}`, ledger.name);
      }),
    );
  }
}

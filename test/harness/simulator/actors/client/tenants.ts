import type { Client } from '@memdb/client';
import type { Node } from '../../../../../src/node/node.js';
import { findApplication } from '../../../../../src/provisioning/application-registry.js';
import { Applications, type WithUrls } from '../../../../../src/provisioning/applications.js';
import type { WorkloadContext } from '../../run/workload.js';
import type { SimPorts } from '../../world/sim-world.js';
import { Incidents } from '../collections/incidents.js';
import { applicationClient, operatorOptions, tried } from './application-access.js';

const SETTINGS = { memory: 64 * 1024, databases: 2 };
const REMOVAL_MS = 300_000;
const VALUE = 'v'.repeat(40);
const KEYS = 30;
/** The keys with the numbers from here on lie in spaces. */
const FIRST_IN_SPACE = 25;

/** `Tenants` judges these keys itself. */
export function isTenantKey(key: string): boolean {
  return /^shop2?:k\d+$/.test(key);
}

/**
 * Two operators create, rotate and remove applications, whose programs never stop writing. `shop` is removed, and `shop2` stays.
 * In the end each node has counted its records exactly, `shop2` has what was acknowledged, and a new `shop` finds nothing.
 */
export class Tenants extends Incidents {
  override readonly judgeMs: number = 2 * REMOVAL_MS;
  readonly #ports: SimPorts;
  readonly #tenants: { name: string; operator: Applications; clients: Client[]; isBusy: boolean; writes: number }[];
  readonly #acknowledged: Set<number> = new Set();
  #removals = 0;
  #values = 0;

  constructor(context: WorkloadContext) {
    super(context, 'tenants', 1);
    this.#ports = context.world.createPorts('tenants.programs', true);
    this.#tenants = ['shop', 'shop2'].map((name) => {
      const operator = new Applications(operatorOptions(context.cluster, this.#ports, 1500));
      return { name, operator, clients: [], isBusy: false, writes: 0 };
    });
  }

  get activity(): Record<string, number> {
    return { application_writes: this.#tenants[0].writes, applications_removed: this.#removals };
  }

  protected async stage(): Promise<void> {
    const { random } = this;
    const tenant = random.pick(this.#tenants);
    const { name, operator, clients } = tenant;
    if (!tenant.isBusy && (clients.length === 0 || random.chance(0.04))) {
      tenant.isBusy = true;
      // It may take longer than the run waits for a call.
      void this.#operate(name, operator, clients, tenant.writes).then(() => {
        tenant.isBusy = false;
      });
    }
    if (clients.length === 0) return;
    const number = Math.floor(random.between(0, KEYS));
    const isDone = await tried(
      this.#write(random.pick(clients.slice(-2)), number, name === 'shop' && random.chance(0.5)).then(() => true),
    );
    if (isDone) tenant.writes++;
    if (isDone && name !== 'shop') this.#acknowledged.add(number);
  }

  async #operate(name: string, operator: Applications, clients: Client[], writes: number): Promise<void> {
    const { random } = this;
    let access: WithUrls | undefined;
    if (clients.length === 0)
      access = (await tried(operator.create(name, SETTINGS))) ?? (await tried(operator.show(name)));
    else if (name === 'shop' && writes > 10 && random.chance(0.6)) await tried(operator.remove(name));
    else if (random.chance(0.5)) await tried(operator.finishRotation(name));
    else access = await tried(operator.rotate(name));
    if (access !== undefined) clients.push(this.#connect(access));
  }

  #connect(access: WithUrls): Client {
    return applicationClient(this.context.cluster, this.#ports, access, { timeoutMs: 1500, connectTimeoutMs: 600_000 });
  }

  #write(db: Client, number: number, isWeak: boolean): Promise<unknown> {
    const [key, consistency] = [`k${number}`, number % 2 === 0 ? 'serial' : isWeak ? 'one' : 'quorum'] as const;
    if (number >= FIRST_IN_SPACE) return db.space(key).set(key, VALUE);
    if (number % 3 === 0) return db.counter(key).add(1n, { consistency });
    return number % 3 === 1
      ? db.set(key, `${VALUE}${this.#values++}`, { consistency })
      : db.atomic(number % 2).set(key, VALUE);
  }

  async #numbersIn(db: Client): Promise<number[]> {
    const found: number[] = [];
    const options = { timeoutMs: 20_000 };
    for (let number = 0; number < KEYS; number++) {
      const key = `k${number}`;
      const store = number >= FIRST_IN_SPACE ? db.space(key) : number % 3 === 1 ? db : db.atomic(number % 2);
      const value =
        number < FIRST_IN_SPACE && number % 3 === 0 ? db.counter(key).get(options) : store.get(key, options);
      if (await value) found.push(number);
    }
    return found;
  }

  async judge(): Promise<void> {
    const { broken, cluster } = this.context;
    while (this.#tenants.some(({ isBusy }) => isBusy)) await this.pause(250);
    const operator = new Applications(operatorOptions(cluster, this.#ports, 20_000));
    this.#checkTallies();
    await tried(operator.remove('shop'));
    const isGone = (): boolean =>
      this.#running.every(({ topology }) => !topology?.applications?.all.some(({ name }) => name === 'shop'));
    for (let left = REMOVAL_MS; left > 0 && !isGone(); left -= 500) await this.pause(500);
    const successor = await operator
      .create('shop', SETTINGS)
      .catch(({ message }) => void broken.add(`shop cannot be made anew: ${message}`));
    if (successor === undefined) return;
    this.#removals++;
    for (const old of this.#tenants[0].clients) await tried(this.#write(old, 1, false));
    const inherited = await this.#numbersIn(this.#connect(successor));
    if (inherited.length > 0) broken.add(`a new shop has inherited the keys ${inherited}`);
    const stays = findApplication(await operator.registry.read(), 'shop2') !== undefined;
    const kept = stays ? await this.#numbersIn(this.#connect(await operator.show('shop2'))) : [];
    for (const number of this.#acknowledged)
      if (!kept.includes(number)) broken.add('the neighbour has lost it', `shop2:k${number}`);
  }

  get #running(): Node[] {
    const { cluster } = this.context;
    return cluster.members
      .map((name) => cluster.node(name))
      .filter(({ phase, number }) => phase === 'running' && number !== 0);
  }

  #checkTallies(): void {
    for (const { store, number } of this.#running) {
      if (store === undefined || !store.applications.isCounted) continue;
      const { applications } = store;
      const counted = applications.tallies.map(({ total }) => total);
      applications.recount();
      applications.countSome(Number.POSITIVE_INFINITY);
      const held = applications.tallies.map(({ total }) => total);
      if (`${counted}` !== `${held}`)
        this.context.broken.add(`node ${number} has counted ${counted} bytes, and holds ${held}`);
    }
  }
}

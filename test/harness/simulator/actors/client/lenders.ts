import type { Client } from '@memdb/client';
import type { WireApplication } from '@memdb/protocol';
import { Applications } from '../../../../../src/provisioning/applications.js';
import type { WorkloadContext } from '../../run/workload.js';
import type { SimPorts } from '../../world/sim-world.js';
import { Incidents } from '../collections/incidents.js';
import { libraryClient } from '../connections.js';
import { roomyApplication, tenancyOf } from '../tenancy.js';
import { operatorOptions, tried } from './application-access.js';

const LENDERS = 4;
const SHRINKING_MS_MAX = 60_000;
const PATIENTLY = { timeoutMs: 20_000 };

interface Lender {
  readonly application: WireApplication;
  /** It gets the second database as soon as that is free, without a look into it. */
  readonly heir: WireApplication;
  /** Its program begins to write to that database as the operator asks, or when so many nodes have closed it. */
  readonly closedAtNodes: number;
  /** By database: the keys whose writes were acknowledged. */
  readonly acknowledged: readonly string[][];
  db?: Client;
  isWritingLate?: boolean;
}

/**
 * Applications give their second database back, while their programs begin to write to it at the worst moment. No acknowledged
 * write may be lost, and the next owner must find none at all.
 */
export class Lenders extends Incidents {
  override readonly judgeMs: number = 4 * SHRINKING_MS_MAX;
  readonly activity = { databases_given_back: 0, databases_reopened: 0 };
  readonly #ports: SimPorts;
  readonly #operator: Applications;
  readonly #lenders: readonly Lender[];
  #lendings: Promise<unknown> | undefined;
  #giveUpAtMs: number = Number.POSITIVE_INFINITY;
  #writes = 0;

  constructor(context: WorkloadContext) {
    super(context, 'lenders', 0.3);
    this.#ports = context.world.createPorts('lenders.programs', true);
    this.#operator = new Applications(operatorOptions(context.cluster, this.#ports, 1500));
    this.#lenders = Array.from({ length: LENDERS }, (_, at) => ({
      application: roomyApplication(`lender${at}`, this.useDatabase(200 + 2 * at), 2),
      heir: roomyApplication(`heir${at}`, this.useDatabase(201 + 2 * at), 1),
      closedAtNodes: this.random.pick([0, 1, 1, 2, 3]),
      acknowledged: [[], []],
    }));
  }

  protected async stage(): Promise<void> {
    this.#lendings ??= Promise.all(this.#lenders.map((lender) => this.#lend(lender)));
    const lender = this.random.pick(this.#lenders);
    await this.#write(lender, lender.isWritingLate && this.random.chance(0.7) ? 1 : 0);
  }

  async #write({ db, acknowledged }: Lender, database: number): Promise<void> {
    const key = `k${this.#writes++}`;
    if (
      db !== undefined &&
      (await tried(
        db
          .atomic(database)
          .set(key, 'v')
          .then(() => true),
      ))
    )
      acknowledged[database].push(key);
  }

  #held({ name }: WireApplication): WireApplication | undefined {
    return this.context.cluster.topology?.applications?.all.find((one) => one.name === name);
  }

  async #until(isReached: () => boolean, step: () => Promise<unknown>): Promise<void> {
    while (!isReached() && this.context.world.nowMs < this.#giveUpAtMs) await tried(step()).then(() => this.pause(2));
  }

  async #enter(application: WireApplication): Promise<Client> {
    const { cluster } = this.context;
    const isKnown = (): boolean => this.#held(application) !== undefined;
    await this.#until(isKnown, () => this.#operator.registry.change(application.name, (held) => held ?? application));
    return libraryClient(cluster, this.#ports, {
      key: tenancyOf(application).key,
      timeoutMs: 1500,
      connectTimeoutMs: 600_000,
    });
  }

  async #lend(lender: Lender): Promise<void> {
    const { application, heir } = lender;
    lender.db = await this.#enter(application);
    await this.#write(lender, 0);
    void this.#writeLate(lender);
    // The command would look for keys first, and so spare the nodes most races.
    const shrinking = { count: 1, stage: 'closing' } as const;
    let isDecided = false;
    await this.#until(
      () => isDecided,
      async () => {
        await this.#operator.registry.change(application.name, (held = application) =>
          held.count === 1 ? held : { shrinking, ...held },
        );
        isDecided = true;
      },
    );
    await this.#until(
      () => this.#held(application)?.shrinking === undefined,
      () => this.pause(50),
    );
    if (this.#held(application)?.count === 1) await (await this.#enter(heir)).close();
  }

  async #writeLate(lender: Lender): Promise<void> {
    const { cluster } = this.context;
    const hasClosed = (node: string): boolean | undefined =>
      cluster
        .node(node)
        .topology?.applications?.all.some(
          (one) => one.name === lender.application.name && (one.shrinking || one.count === 1),
        );
    await this.#until(
      () => cluster.members.filter(hasClosed).length >= Math.min(lender.closedAtNodes, cluster.members.length),
      async () => {},
    );
    lender.isWritingLate = true;
    await this.#write(lender, 1);
  }

  async judge(): Promise<void> {
    const { broken, cluster, world } = this.context;
    this.#giveUpAtMs = world.nowMs + SHRINKING_MS_MAX;
    await this.#lendings;
    const isCurrent = (name: string): boolean => cluster.node(name).topology?.epoch === cluster.topology?.epoch;
    await this.#until(
      () => cluster.members.every(isCurrent),
      () => this.pause(50),
    );
    for (const lender of this.#lenders) {
      const { application, acknowledged, heir } = lender;
      const held = this.#held(application);
      if (held === undefined || held.shrinking !== undefined) {
        broken.add(`${application.name} has neither given its database back nor kept it`);
        continue;
      }
      await this.#write(lender, 1);
      for (const [database, keys] of acknowledged.entries()) {
        const found = database < held.count ? await this.#keysOf(application, database) : [];
        const lost = keys.filter((key) => !found.includes(key));
        if (lost.length > 0) broken.add(`${application.name}/${database} has lost ${lost}`);
      }
      const inherited = held.count === 1 ? await this.#keysOf(heir, 0) : [];
      if (inherited.length > 0) broken.add(`${heir.name} has inherited ${inherited}`);
      this.activity[held.count === 1 ? 'databases_given_back' : 'databases_reopened']++;
    }
  }

  async #keysOf(application: WireApplication, database: number): Promise<string[]> {
    const keys: string[] = [];
    for await (const key of (await this.#enter(application)).atomic(database).keys(PATIENTLY)) keys.push(key);
    return keys;
  }
}

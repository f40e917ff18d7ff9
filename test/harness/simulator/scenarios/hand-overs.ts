import { rootKeyOf } from '../../../../src/model/root-keys.js';
import type { ReplicationComponents } from '../../../../src/server/replication-components.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { ATOMIC, RedisRun } from './redis-run.js';

/** A write reaches a proposer that has let go of its database, while its request to bid is on the way to the heir. The heir decides that write. */
export function simulateHandOvers(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'hand-overs', 1);
}

class Run extends RedisRun {
  constructor(seed: number) {
    super(seed, 'hand-overs', () => ({ nodes: 3 }));
  }

  protected async prepare(): Promise<void> {
    await this.drawApplication(16 * 1024);
    await this.pass(1500);
    await this.call('n1', ATOMIC, ['INCR', 'count']);
    await this.pass(1000);
  }

  protected async incident(): Promise<void> {
    const { world, random, cluster, proposer } = this;
    const heir = random.pick(cluster.names.filter((name) => name !== proposer));
    this.begin('hand-over', `from ${proposer} to ${heir}`);
    const { serial, hashSeed } = cluster.node(proposer).replication as ReplicationComponents;
    world.network.link(proposer, heir).detour(random.between(40, 80));
    serial.spreader.handOvers.begin(rootKeyOf(ATOMIC, hashSeed), cluster.node(heir).number);
    const reply = await this.call(proposer, ATOMIC, ['INCR', 'count']);
    if (reply !== ':2\r\n') this.fail(`${proposer} answers ${reply}`);
    if (this.proposer !== heir) this.fail(`${this.proposer} has decided a write after the hand-over to ${heir}`);
    await this.checkApplication();
  }
}

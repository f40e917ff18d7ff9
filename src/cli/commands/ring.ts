import type { Command } from 'commander';
import { textTable } from '../../terminal/text-table.js';
import { addDataOptions, type DataOptions, withClient } from '../cluster/connection.js';
import { preferenceLists } from '../cluster/nodes.js';
import type { CliContext } from '../context/cli-context.js';

/** `memdb ring`: the replicas of each partition. */
export function registerRing(program: Command, context: CliContext): void {
  const command = program.command('ring').description('the replicas of each partition, in preference order');
  addDataOptions(command).action((options: DataOptions) =>
    withClient(context, options, async (client) => {
      const topology = await client.admin.topology();
      const { partitions, replicas, owners, pending } = topology;
      const table = preferenceLists(owners, replicas, partitions);
      const next = pending === undefined ? undefined : preferenceLists(pending.owners, pending.replicas, partitions);
      const document = { epoch: topology.epoch, partitions, replicas, owners: table, next: next ?? null };
      const head = next === undefined ? ['partition', 'nodes'] : ['partition', 'nodes', 'after the change'];
      const rows = table.map((row, partition) => {
        const then = next?.[partition];
        const after = then === undefined ? [] : [then.join(' ') === row.join(' ') ? '' : then.join(' ')];
        return [String(partition), row.join(' '), ...after];
      });
      context.report.result(document, textTable([head, ...rows]));
    }),
  );
}

import { beginCompaction, finishCompaction, type NodeErasure } from '@memdb/client/tools';
import type { Command } from 'commander';
import { ExitCode } from '../../terminal/cli-error.js';
import { showBytes } from '../../terminal/text-table.js';
import { addDataOptions, type DataOptions, withAdmin } from '../cluster/connection.js';
import { type CliContext, makeProgressPrinter } from '../context/cli-context.js';

const TIMEOUT_MS = 10_000;

/** Why a node that has ended in this phase may still have deleted values. */
const REASONS: Partial<Record<NodeErasure['phase'], string>> = {
  away: 'was away',
  idle: 'has restarted',
  'no-room': 'lacks room on its disk',
  partial: 'could not work with all other replicas of its keys',
};

/** `memdb compact`: removes what was deleted, overwritten or has expired from the files of all nodes. */
export function registerCompact(program: Command, context: CliContext): void {
  const command = program
    .command('compact')
    .description('erase deleted, overwritten and expired values from the files of the nodes (needs the admin key)');
  addDataOptions(command, { timeout: '10s' }).action((options: DataOptions) =>
    withAdmin(context, options, async (client) => {
      const { io, report } = context;
      const asking = { client, timeoutMs: options.timeout ?? TIMEOUT_MS };
      const show = makeProgressPrinter(context);
      const begun = await beginCompaction(asking);
      context.partlyDone = 'the nodes go on by themselves, an hour apart';
      const nodes = await finishCompaction(begun, {
        ...asking,
        nowMs: () => io.nowMs(),
        pause: (milliseconds) => io.pause(milliseconds),
        onProgress: (now) => show(progressText(now)),
      });
      const failed = nodes.filter(({ phase }) => phase !== 'done');
      for (const { node, phase } of failed)
        report.note(`memdb: node ${node} ${REASONS[phase] ?? 'makes no progress'}, and may still have deleted values`);
      if (failed.length > 0) context.exitCode = ExitCode.failed;
      const summary = `${nodes.length - failed.length} of ${nodes.length} nodes have erased what was deleted, overwritten or expired`;
      report.result(
        { complete: failed.length === 0, nodes: nodes.map((one) => ({ ...one, unreached: [...one.unreached] })) },
        `${summary}${failed.length === 0 ? '. Earlier backups keep it until they are pruned' : '; NOT COMPLETE: run the command again'}\n`,
      );
    }),
  );
}

function progressText(nodes: readonly NodeErasure[]): string {
  const done = `${nodes.filter(({ phase }) => phase === 'done').length} of ${nodes.length} nodes are done`;
  const busy = nodes.flatMap(({ node, phase, left }) => {
    if (phase === 'releasing') return `node ${node} waits for ${left} keys`;
    return phase === 'rewriting' ? `node ${node} has ${showBytes(left)} to rewrite` : [];
  });
  return [done, ...busy].join('; ');
}

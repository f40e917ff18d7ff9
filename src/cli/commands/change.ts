import type { ClusterChange, ClusterTopology } from '@memdb/client';
import { isTakenUp } from '@memdb/protocol';
import { type Command, InvalidArgumentError } from 'commander';
import type { ReconfigurationPreview } from '../../cluster/reconfiguration/preview.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { JsonValue } from '../../terminal/json-value.js';
import { formatBytesCompact, textTable } from '../../terminal/text-table.js';
import { addDataOptions, type DataOptions, withAdmin } from '../cluster/connection.js';
import { findNode } from '../cluster/nodes.js';
import type { CliContext } from '../context/cli-context.js';
import { cancelQueuedReconfigurations } from '../reconfiguration/queued-requests.js';
import {
  addReconfigurationOptions,
  type ReconfigurationOptions,
  type ReconfigurationPlan,
  runReconfiguration,
} from '../reconfiguration/run-reconfiguration.js';

type NamedNode = ReturnType<typeof findNode>;

interface PreviewOptions extends DataOptions {
  readonly weight: number;
  readonly zone?: string;
  readonly host?: string;
}

/** `memdb change preview|pause|resume|abort`: previews a reconfiguration, or controls the one in progress. */
export function registerChangeCommand(program: Command, context: CliContext): void {
  const change = program
    .command('change')
    .description('preview a reconfiguration; pause, resume or abort the one in progress (needs the admin key)');
  const preview = change
    .command('preview')
    .description(
      'what would move: join | leave NODE | remove NODE | replace NODE | weigh NODE W | move NODE | replicate N',
    )
    .argument('<kind>')
    .argument('[node]', 'for replicate: the replication factor')
    .argument('[weight]', 'for weigh')
    .option('--weight <weight>', 'join: of the new node', Number, 1)
    .option('--zone <name>', 'join: of the new node; move: of the node')
    .option('--host <name>', 'join: of the new node; move: of the node');
  addDataOptions(preview).action(
    async (kind: string, node: string | undefined, weight: string | undefined, options: PreviewOptions) => {
      await withAdmin(context, options, async (client) => {
        const named = (): NamedNode => findNode(node ?? '', client.topology);
        const request = parsePreviewRequest(kind, named, node, weight, options);
        const result = await client.admin.preview(request);
        context.report.result(result as JsonValue, previewText(result as unknown as ReconfigurationPreview));
      });
    },
  );
  for (const kind of ['pause', 'resume', 'abort'] as const) {
    const command = change.command(kind).description(`${kind} the reconfiguration in progress`);
    addReconfigurationOptions(command).action(async (options: ReconfigurationOptions) => {
      if (kind === 'abort' && (await tryCancelQueued(context, options))) return;
      await runReconfiguration(context, options, (_client, { pending }): ReconfigurationPlan => {
        if (pending === undefined)
          throw new CliError('no-change', ExitCode.failed, 'no reconfiguration is in progress');
        const said = { pause: 'paused', resume: 'resumed', abort: 'aborted' }[kind];
        return {
          request: { kind },
          question:
            kind === 'abort' ? 'Abort the reconfiguration? Nodes that are joining have to start anew.' : undefined,
          isDone: () => true,
          tooLate: (topology) => {
            const isOver =
              kind === 'abort'
                ? isDone(topology, pending)
                : kind === 'pause' && topology.pending?.begun !== pending.begun;
            return isOver ? `the change was over before it could be ${said}: look at memdb status` : undefined;
          },
          done: `the change is ${said}`,
          begun: `the change is ${said}`,
        };
      });
    });
  }
}

/** With no reconfiguration in progress, `abort` cancels the queued ones. Returns false if it cancelled none. */
function tryCancelQueued(context: CliContext, options: ReconfigurationOptions): Promise<boolean> {
  return withAdmin(context, options, async (client) => {
    const topology = await client.admin.topology();
    if (topology.pending !== undefined) return false;
    const forgotten = await cancelQueuedReconfigurations(context, client, topology, options.yes === true);
    if (forgotten === '') return false;
    context.report.result({ change: 'abort', epoch: topology.epoch, done: true }, `forgotten: ${forgotten}\n`);
    return true;
  });
}

/**
 * Whether a reconfiguration that has ended was completed rather than aborted, judged by whether the topology reflects
 * each of its requested changes.
 */
function isDone(topology: ClusterTopology, { changes }: NonNullable<ClusterTopology['pending']>): boolean {
  const now = { ...topology, pending: undefined };
  return changes.every((part) =>
    part.kind === 'join' ? now.nodes.some(({ number }) => number === part.node) : isTakenUp(now, part),
  );
}

export function parsePreviewRequest(
  kind: string,
  named: () => NamedNode,
  node: string | undefined,
  weight: string | undefined,
  options: PreviewOptions,
): ClusterChange {
  switch (kind) {
    case 'join': {
      const { weight: share, zone = '', host } = options;
      const uuid = '00000000-0000-4000-8000-000000000000';
      return { kind, record: { uuid, address: 'new:1', http: '', zone, host: host || 'new', weight: share } };
    }
    case 'leave':
    case 'remove':
    case 'replace':
      return { kind, node: named().number };
    case 'move': {
      const { number, zone, host } = named();
      return { kind, node: number, zone: options.zone ?? zone, host: options.host ?? host };
    }
    case 'weigh':
      return { kind, node: named().number, weight: requireNumber(weight, 'a weight') };
    case 'replicate':
      return { kind, replicationFactor: requireNumber(node, 'the number of replicas') };
    case 'pause':
    case 'resume':
    case 'abort':
      return { kind };
    default:
      throw new InvalidArgumentError(
        `"${kind}" is not a kind of change: join, leave, remove, replace, weigh, move or replicate.`,
      );
  }
}

function requireNumber(text: string | undefined, what: string): number {
  const value = Number(text);
  if (text === undefined || !Number.isFinite(value)) throw new InvalidArgumentError(`Give ${what}.`);
  return value;
}

function previewText(preview: ReconfigurationPreview): string {
  const { waits, copies, bytes, replicas, replicationFactor, nodes, withoutQuorum } = preview;
  const rows = nodes.map((node) => [
    String(node.node),
    node.address,
    `${node.partitionsBefore} → ${node.partitionsAfter}`,
    node.taken === 0 ? '-' : `${node.taken} partitions, ${formatBytesCompact(node.bytesTaken)}`,
  ]);
  const notes = [
    `${copies} partition replicas would move, about ${formatBytesCompact(bytes)}`,
    ...(waits ? ['another reconfiguration is in progress: this one begins when that is done'] : []),
    ...(replicas < replicationFactor
      ? [`each key would have ${replicas} replicas, fewer than the ${replicationFactor} wanted`]
      : []),
    withoutQuorum.count === 0
      ? 'every partition keeps its quorum'
      : `${withoutQuorum.count} partitions would be without a quorum: too many of their replicas cannot be reached`,
  ];
  return `${textTable([['node', 'address', 'partitions', 'takes'], ...rows])}\n${notes.join('\n')}\n`;
}

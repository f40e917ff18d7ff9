import type { ClusterChange, ClusterTopology } from '@memdb/client';
import { isTakenUp, pendingChangesOf, placementOf } from '@memdb/protocol';
import { type Command, InvalidArgumentError } from 'commander';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { JsonValue } from '../../terminal/json-value.js';
import { addDataOptions, type DataOptions, withAdmin } from '../cluster/connection.js';
import { findNode } from '../cluster/nodes.js';
import type { CliContext } from '../context/cli-context.js';
import { fetchPreview, previewText } from '../reconfiguration/preview.js';
import { cancelQueuedReconfigurations } from '../reconfiguration/queued-requests.js';
import { addRoomOption, type RoomOptions, requireRoomFor } from '../reconfiguration/room-check.js';
import {
  addReconfigurationOptions,
  FINISHED_STEPS_STAY,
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
      'what would move: join | leave NODE | remove NODE | replace NODE | weigh NODE W | move NODE | replicate N | rebalance',
    )
    .argument('<kind>')
    .argument('[node]', 'for replicate: the replication factor')
    .argument('[weight]', 'for weigh')
    .option('--weight <weight>', 'join: of the new node', Number, 1)
    .option('--zone <name>', 'join: of the new node; move: of the node')
    .option('--host <name>', 'join: of the new node; move: of the node');
  addDataOptions(addRoomOption(preview)).action(
    async (
      kind: string,
      node: string | undefined,
      weight: string | undefined,
      options: PreviewOptions & RoomOptions,
    ) => {
      await withAdmin(context, options, async (client) => {
        const named = (): NamedNode => findNode(node ?? '', client.topology);
        const request = parsePreviewRequest(kind, named, node, weight, options);
        const result = await fetchPreview(client, request);
        if (request.kind === 'leave' || request.kind === 'remove' || request.kind === 'rebalance')
          await requireRoomFor(client, [request], options);
        context.report.result(result as unknown as JsonValue, previewText(result));
      });
    },
  );
  for (const kind of ['pause', 'resume', 'abort'] as const) {
    const command = change.command(kind).description(`${kind} the reconfiguration in progress`);
    addReconfigurationOptions(command).action(async (options: ReconfigurationOptions) => {
      if (kind === 'abort' && (await tryCancelQueued(context, options))) return;
      await runReconfiguration(context, options, (_client, before): ReconfigurationPlan => {
        const { pending } = before;
        if (pending === undefined)
          throw new CliError('no-change', ExitCode.failed, 'no reconfiguration is in progress');
        const said = { pause: 'paused', resume: 'resumed', abort: 'aborted' }[kind];
        const keepsSteps = kind === 'abort' && placementOf(before) === 'partial';
        const done = `the change is ${said}${keepsSteps ? `; ${FINISHED_STEPS_STAY}` : ''}`;
        return {
          request: { kind },
          question:
            kind === 'abort' ? 'Abort the reconfiguration? Nodes that are joining have to start anew.' : undefined,
          isDone: () => true,
          tooLate: (topology) => {
            const isOver =
              kind === 'abort' ? isDone(topology, before) : kind === 'pause' && topology.pending === undefined;
            return isOver ? `the change was over before it could be ${said}: look at memdb status` : undefined;
          },
          done,
          begun: done,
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
function isDone(topology: ClusterTopology, before: ClusterTopology): boolean {
  if (placementOf(topology) === 'partial') return false;
  const now = { ...topology, pending: undefined };
  return pendingChangesOf(before).every((part) =>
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
    case 'rebalance':
    case 'pause':
    case 'resume':
    case 'abort':
      return { kind };
    default:
      throw new InvalidArgumentError(
        `"${kind}" is not a kind of change: join, leave, remove, replace, weigh, move, replicate or rebalance.`,
      );
  }
}

function requireNumber(text: string | undefined, what: string): number {
  const value = Number(text);
  if (text === undefined || !Number.isFinite(value)) throw new InvalidArgumentError(`Give ${what}.`);
  return value;
}

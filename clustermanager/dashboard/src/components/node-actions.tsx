import { call } from '../api.js';
import type { NodeDocument, Preview, Ring } from '../documents.js';
import { showBytes } from '../format.js';
import { type Report, useReport } from '../report.js';
import { useIsAdmin } from '../role.js';
import { ConfirmDialog, type ConfirmDialogProps, whyNotKnown } from './confirm-dialog.js';
import { Problem } from './problem.js';

export type ActionKind = 'kill' | 'stop' | 'leave' | 'remove' | 'replace';

const RING_REFRESH_MS = 1000;
export const PREVIEW_REFRESH_MS = 2000;

interface Words {
  /** The label of the button that opens the dialog. */
  readonly verb: string;
  /** The title of the dialog. */
  readonly question: (node: string) => string;
  /** The label of the confirming button. */
  readonly action: (node: string) => string;
  readonly path: string;
  readonly text: string;
}

function words(verb: string, path: string, text: string): Words {
  return { verb, path, text, question: (node) => `${verb} ${node}?`, action: (node) => `${verb} ${node}` };
}

const WORDS: Readonly<Record<ActionKind, Words>> = {
  kill: words(
    'Kill',
    '/kill',
    'The process ends at once, as by SIGKILL: nothing is finished and no client is notified. Nothing that was acknowledged is lost. It keeps what it owns and catches up when it is started again.',
  ),
  stop: words(
    'Stop',
    '/kill?graceful=true',
    'The node finishes what it accepted, syncs and exits. It keeps what it owns and catches up when it is started again.',
  ),
  leave: {
    verb: 'Leave',
    question: (node) => `Let ${node} leave?`,
    action: (node) => `Let ${node} leave`,
    path: '/leave',
    text: 'The node hands over everything that it owns to the others, and then exits. Its directory cannot come back into the cluster.',
  },
  remove: words(
    'Remove',
    '/remove',
    'The others take over what it owned, for good. Its directory cannot come back into the cluster: start it again instead if its data is still there.',
  ),
  replace: words(
    'Replace',
    '/replace',
    'The next node that joins takes over what it owned: start one with an empty data directory. The directory of the dead one cannot come back into the cluster.',
  ),
};

/** The actions for a node in that state, mildest first. */
function actionsFor(state: string): readonly ActionKind[] {
  if (state === 'up' || state === 'starting') return ['leave', 'stop', 'kill'];
  if (state === 'draining') return ['kill'];
  return ['replace', 'remove'];
}

export interface NodeButtonsProps {
  readonly node: NodeDocument;
  readonly onWant: (kind: ActionKind) => void;
}

/** A button for each action that the node's state allows. */
export function NodeButtons({ node, onWant }: NodeButtonsProps) {
  if (!useIsAdmin()) return null;
  return (
    <>
      {actionsFor(node.state).map((kind) => (
        <button
          key={kind}
          type="button"
          class={kind === 'kill' || kind === 'remove' ? 'danger-quiet' : ''}
          onClick={() => onWant(kind)}
          aria-label={`${WORDS[kind].verb} node ${node.number}`}
        >
          {WORDS[kind].verb}
        </button>
      ))}
    </>
  );
}

export interface ActionDialogProps {
  readonly kind: ActionKind;
  readonly node: NodeDocument;
  readonly onClose: () => void;
}

/** Asks for confirmation of an action on a node, once it can say what that would do to the cluster. */
export function ActionDialog(props: ActionDialogProps) {
  return props.kind === 'kill' || props.kind === 'stop' ? <EndDialog {...props} /> : <MoveDialog {...props} />;
}

function EndDialog(props: ActionDialogProps) {
  const { answer, problem, isLoading } = useReport<Ring>('/ring', RING_REFRESH_MS);
  const { lost = 0, all = 0 } = answer === undefined ? {} : quorumsLost(answer, props.node.number);
  return (
    // A node must be ended even if the ring is not known.
    <NodeDialog {...props} whyNot={isLoading ? whyNotKnown({ answer, problem }) : undefined}>
      <Problem text={problem} />
      {lost === 0 ? null : (
        <p class="critical" role="alert">
          {lost === all ? `This stops the cluster: all ${all} partitions` : `${lost} of ${all} partitions`} lose their
          quorum. Reads and writes of their keys fail until a node is back.
        </p>
      )}
    </NodeDialog>
  );
}

/** How many partitions have a majority of serving replicas only with this node. During a move the new replicas need one too. */
function quorumsLost({ owners, nextOwners, nodes }: Ring, ending: number): { lost: number; all: number } {
  const serving = nodes.filter(({ state }) => state === 'up').map(({ number }) => number);
  const staying = serving.filter((number) => number !== ending);
  const hasQuorum = (partition: number, live: readonly number[]): boolean =>
    [owners, nextOwners ?? owners].every((lists) => {
      const replicas = lists[partition] ?? [];
      return 2 * replicas.filter((replica) => live.includes(replica)).length > replicas.length;
    });
  return {
    lost: owners.filter((_, at) => hasQuorum(at, serving) && !hasQuorum(at, staying)).length,
    all: owners.length,
  };
}

function MoveDialog(props: ActionDialogProps) {
  const preview = useReport<Preview>(
    `/topology/preview?kind=${props.kind}&node=${props.node.number}`,
    PREVIEW_REFRESH_MS,
  );
  return (
    <NodeDialog {...props} whyNot={whyNotKnown(preview)}>
      <Movement preview={preview} />
    </NodeDialog>
  );
}

function NodeDialog({
  kind,
  node,
  children,
  ...dialog
}: ActionDialogProps & Pick<ConfirmDialogProps, 'children' | 'whyNot'>) {
  const { question, action, path, text } = WORDS[kind];
  const name = `node ${node.number}`;
  const act = async (): Promise<string> => {
    const { endedAfterMs } = await call<{ endedAfterMs?: number | null }>('POST', `/nodes/${node.number}${path}`);
    if (kind === 'kill' && endedAfterMs === null)
      throw new Error(`Node ${node.number} still runs. End it on its machine.`);
    if (endedAfterMs === undefined) return `The cluster has taken the request: ${action(name).toLowerCase()}.`;
    return `Node ${node.number} ${endedAfterMs === null ? 'finishes its work, and then exits' : 'has ended'}.`;
  };
  return (
    <ConfirmDialog {...dialog} title={question(name)} action={action(name)} onConfirm={act}>
      <p>
        <strong>{node.address}</strong>
        {node.pid === undefined ? '' : `, process ${node.pid}`}
      </p>
      <p>{text}</p>
      {children}
    </ConfirmDialog>
  );
}

/** The data that a reconfiguration would move and its cost, or why it would be refused. */
export function Movement({ preview: { answer: preview, problem } }: { readonly preview: Report<Preview> }) {
  if (problem !== '') return <Problem text={problem} />;
  if (preview === undefined) return <p class="muted">Working out what would move…</p>;
  const { copies, bytes, replicas, replicationFactor, withoutQuorum, waits, awaitedNodes } = preview;
  return (
    <ul class="movement">
      <li>
        {copies === 0
          ? 'Nothing has to move: the others hold everything already.'
          : `${copies} replicas of partitions move to other nodes, about ${showBytes(bytes)}.`}
      </li>
      {waits ? <li>Another change is under way: this one begins when that is over.</li> : null}
      {awaitedNodes.map((number) => (
        <li key={number} class="warning">
          Node {number} does not answer. This change waits for it, and begins by itself if it returns within ten
          minutes.
        </li>
      ))}
      {replicas < replicationFactor ? (
        <li class="warning">
          Each key has {replicas} {replicas === 1 ? 'replica' : 'replicas'} then, fewer than the {replicationFactor}{' '}
          wanted.
        </li>
      ) : null}
      {withoutQuorum.count > 0 ? (
        <li class="critical">{withoutQuorum.count} partitions have too few live replicas for it to come to an end.</li>
      ) : null}
    </ul>
  );
}

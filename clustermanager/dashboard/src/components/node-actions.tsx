import { useEffect, useState } from 'preact/hooks';
import { call, messageOf } from '../api.js';
import type { NodeDocument, Preview } from '../documents.js';
import { showBytes } from '../format.js';
import { useIsAdmin } from '../role.js';
import { ConfirmDialog } from './confirm-dialog.js';

export type ActionKind = 'kill' | 'stop' | 'leave' | 'remove' | 'replace';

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

/** Asks for confirmation of an action on a node, with a preview of the data that would move. */
export function ActionDialog({ kind, node, onClose }: ActionDialogProps) {
  const { question, action, path, text } = WORDS[kind];
  const name = `node ${node.number}`;
  const act = async (): Promise<void> => {
    const { endedAfterMs } = await call<{ endedAfterMs?: number | null }>('POST', `/nodes/${node.number}${path}`);
    if (kind === 'kill' && endedAfterMs === null)
      throw new Error(`Node ${node.number} still runs. End it on its machine.`);
  };
  return (
    <ConfirmDialog title={question(name)} action={action(name)} onConfirm={act} onClose={onClose}>
      <p>
        <strong>{node.address}</strong>
        {node.pid === undefined ? '' : `, process ${node.pid}`}
      </p>
      <p>{text}</p>
      {kind === 'leave' || kind === 'remove' ? <Movement query={`kind=${kind}&node=${node.number}`} /> : null}
    </ConfirmDialog>
  );
}

/** Previews the data that a reconfiguration would move, and its cost. */
export function Movement({ query }: { readonly query: string }) {
  const [preview, setPreview] = useState<Preview>();
  const [problem, setProblem] = useState('');
  useEffect(() => {
    call<Preview>('GET', `/topology/preview?${query}`).then(setPreview, (error: unknown) =>
      setProblem(messageOf(error)),
    );
  }, [query]);
  if (problem !== '') return <p class="problem">{problem}</p>;
  if (preview === undefined) return <p class="muted">Working out what would move…</p>;
  const { copies, bytes, replicas, replicationFactor, withoutQuorum, waits } = preview;
  return (
    <ul class="movement">
      <li>
        {copies === 0
          ? 'Nothing has to move: the others hold everything already.'
          : `${copies} replicas of partitions move to other nodes, about ${showBytes(bytes)}.`}
      </li>
      {waits ? <li>Another change is under way: this one begins when that is over.</li> : null}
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

import type { NodeDocument } from '../documents.js';
import { showDuration } from '../format.js';

const TONES: Readonly<Record<string, string>> = {
  up: 'good',
  starting: 'info',
  draining: 'info',
  suspect: 'warning',
  unreachable: 'warning',
  dead: 'critical',
};

/** For a node that answers, joining or leaving is shown instead of its state. */
const STANDINGS: Readonly<Record<string, string>> = { joining: 'joining', departing: 'leaving' };

/** The state of a node, and how long it has had it. */
export function NodeState({ node }: { readonly node: NodeDocument }) {
  const { state, standing, reason, sinceMs, isSinceKnown, uptimeMs } = node;
  const duration = `${isSinceKnown ? '' : 'at least '}${showDuration(Date.now() - sinceMs)}`;
  return (
    <>
      <span class={`chip ${TONES[state] ?? ''}`}>{(isAnswering(node) ? STANDINGS[standing] : undefined) ?? state}</span>
      <small title={reason}>{uptimeMs === undefined ? `for ${duration}` : `up ${showDuration(uptimeMs)}`}</small>
    </>
  );
}

export function isAnswering({ state }: NodeDocument): boolean {
  return state === 'up' || state === 'starting' || state === 'draining';
}

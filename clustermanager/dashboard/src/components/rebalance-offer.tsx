import { useState } from 'preact/hooks';
import { call } from '../api.js';
import { useIsAdmin } from '../role.js';
import { ConfirmDialog } from './confirm-dialog.js';
import { Movement } from './node-actions.js';

const EFFECTS = {
  copysets: 'makes copysets as small as possible',
  applications: 'spreads the applications evenly',
  order: 'makes writes faster, and copies nothing',
} as const;

/** Says what a rebalance would mend, and lets an administrator begin it. */
export function RebalanceOffer({ reason }: { readonly reason: keyof typeof EFFECTS }) {
  const [isAsked, setAsked] = useState(false);
  const isAdmin = useIsAdmin();
  return (
    <div>
      <p class="hint">
        <code>memdb rebalance</code> {EFFECTS[reason]}
      </p>
      {isAdmin ? (
        <button type="button" onClick={() => setAsked(true)}>
          Rebalance
        </button>
      ) : null}
      {isAsked ? (
        <ConfirmDialog
          title="Rebalance the cluster?"
          action="Rebalance"
          tone="primary"
          onConfirm={() => call('POST', '/topology/rebalance')}
          onClose={() => setAsked(false)}
        >
          <p>That {EFFECTS[reason]}. Reads and writes go on meanwhile.</p>
          {reason === 'order' ? null : <Movement query="kind=rebalance" />}
        </ConfirmDialog>
      ) : null}
    </div>
  );
}

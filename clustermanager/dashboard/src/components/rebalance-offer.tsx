import { useState } from 'preact/hooks';
import { call } from '../api.js';
import type { Preview } from '../documents.js';
import { useReport } from '../report.js';
import { useIsAdmin } from '../role.js';
import { ConfirmDialog, whyNotKnown } from './confirm-dialog.js';
import { Movement, PREVIEW_REFRESH_MS } from './node-actions.js';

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
      {isAsked ? <RebalanceDialog reason={reason} onClose={() => setAsked(false)} /> : null}
    </div>
  );
}

function RebalanceDialog({ reason, onClose }: { readonly reason: keyof typeof EFFECTS; readonly onClose: () => void }) {
  const preview = useReport<Preview>('/topology/preview?kind=rebalance', PREVIEW_REFRESH_MS);
  return (
    <ConfirmDialog
      title="Rebalance the cluster?"
      action="Rebalance"
      tone="primary"
      whyNot={whyNotKnown(preview)}
      onConfirm={() =>
        call('POST', '/topology/rebalance').then(() => 'The cluster has taken the request to rebalance.')
      }
      onClose={onClose}
    >
      <p>That {EFFECTS[reason]}. Reads and writes go on meanwhile.</p>
      {reason === 'order' && preview.problem === '' && !preview.answer?.awaitedNodes.length ? null : (
        <Movement preview={preview} />
      )}
    </ConfirmDialog>
  );
}

import type { NodeDocument } from '../documents.js';
import { showCount } from '../format.js';
import { NodeSwatch } from './node-swatch.js';

type Peer = NodeDocument['lag'][number];

/** Most peers that fit into a row. If there are more, the worst are shown. */
const PEERS_SHOWN = 4;
/** A lag of more records is shown as a warning. */
const LAG_RECORDS = 1000;

/** How far each peer is behind this node's writes. */
export function PeerLags({ peers }: { readonly peers: readonly Peer[] }) {
  if (peers.length === 0) return <>–</>;
  const isCrowded = peers.length > PEERS_SHOWN;
  const shown = isCrowded ? [...peers].sort((a, b) => severity(b) - severity(a)).slice(0, PEERS_SHOWN - 1) : peers;
  const rest = peers.length - shown.length;
  return (
    <span class="lags">
      {shown.map((peer) => (
        <Lag key={peer.number} {...peer} />
      ))}
      {rest === 0 ? null : (
        <span class="muted" title="peers that are no worse off">
          +{rest}
        </span>
      )}
    </span>
  );
}

function Lag({ number, reachable, stream, lagRecords = 0 }: Peer) {
  const text = !reachable ? 'away' : stream === 'live' ? showCount(lagRecords) : (stream ?? '?');
  const tone = !reachable ? 'critical' : lagRecords > LAG_RECORDS || stream !== 'live' ? 'warning' : '';
  return (
    <span class={`lag ${tone}`} title={`node ${number}: ${stream ?? 'no stream'}, ${lagRecords} records behind`}>
      <NodeSwatch number={number} />
      <span class="hidden">node {number}: </span>
      {text}
    </span>
  );
}

function severity({ reachable, stream, lagRecords = 0 }: Peer): number {
  if (!reachable) return Number.MAX_VALUE;
  return stream === 'live' ? lagRecords : Number.MAX_SAFE_INTEGER;
}

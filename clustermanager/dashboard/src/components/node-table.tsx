import { useState } from 'preact/hooks';
import type { NodeDocument } from '../documents.js';
import { showBytes, showCount, showIfKnown, showRate, showSeconds } from '../format.js';
import { addressOf } from '../route.js';
import { Headroom } from './headroom.js';
import { ActionDialog, type ActionKind, NodeButtons } from './node-actions.js';
import { isAnswering, NodeState } from './node-state.js';
import { NodeSwatch } from './node-swatch.js';
import { PeerLags } from './peer-lags.js';

interface Wanted {
  readonly kind: ActionKind;
  readonly node: NodeDocument;
}

/** The numeric columns. A figure is undefined while it is not known. */
const FIGURES: readonly (readonly [label: string, show: (node: NodeDocument) => string | undefined])[] = [
  ['Ops / s', ({ load }) => showIfKnown(load?.operationsPerSecond, showRate)],
  ['Keys', ({ storage }) => showIfKnown(storage?.keys, showCount)],
  ['Memory', ({ load }) => showIfKnown(load?.residentBytes, showBytes)],
  ['Disk', ({ storage }) => showIfKnown(storage?.diskBytes, showBytes)],
  ['Loop delay', ({ load }) => showIfKnown(load?.eventLoopDelaySeconds, showSeconds)],
  ['Version', ({ version }) => version],
];

/** Every node with its state and load, and what can be done to it. */
export function NodeTable({ nodes }: { readonly nodes: readonly NodeDocument[] }) {
  const [wanted, setWanted] = useState<Wanted>();
  return (
    <section class="card nodes-card" aria-labelledby="nodes-title">
      <h2 id="nodes-title">Nodes</h2>
      <div class="scrolls">
        <table>
          <thead>
            <tr>
              <th scope="col">Node</th>
              <th scope="col">State</th>
              {FIGURES.map(([label]) => (
                <th key={label} scope="col" class="number">
                  {label}
                </th>
              ))}
              <th scope="col" class="number">
                Headroom
              </th>
              <th scope="col">Lag to peers</th>
              <th scope="col">
                <span class="hidden">Actions</span>
              </th>
            </tr>
          </thead>
          <tbody>
            {nodes.map((node) => (
              <NodeRow key={node.number} node={node} onWant={(kind) => setWanted({ kind, node })} />
            ))}
          </tbody>
        </table>
      </div>
      {wanted === undefined ? null : (
        <ActionDialog
          kind={wanted.kind}
          node={nodes.find(({ id }) => id === wanted.node.id) ?? wanted.node}
          onClose={() => setWanted(undefined)}
        />
      )}
    </section>
  );
}

function NodeRow({ node, onWant }: { readonly node: NodeDocument; readonly onWant: (kind: ActionKind) => void }) {
  const { number, address, zone, state, lag, tightestLimit } = node;
  return (
    <tr class={isAnswering(node) ? '' : 'away'} data-node={number} data-state={state}>
      <th scope="row" data-label="Node">
        <NodeSwatch number={number} />
        <span>
          <a href={addressOf({ view: 'node', node: String(number) })}>node {number}</a>
          <small>{zone === '' ? address : `${address}, ${zone}`}</small>
        </span>
      </th>
      <td data-label="State">
        <NodeState node={node} />
      </td>
      {FIGURES.map(([label, show]) => (
        <td key={label} data-label={label} class="number">
          {show(node) ?? '–'}
        </td>
      ))}
      <td data-label="Headroom" class="number">
        {tightestLimit === undefined ? '–' : <Headroom limit={tightestLimit} />}
      </td>
      <td data-label="Lag to peers">
        <PeerLags peers={lag} />
      </td>
      <td class="row-actions">
        <NodeButtons node={node} onWant={onWant} />
      </td>
    </tr>
  );
}

import { useEffect, useRef, useState } from 'preact/hooks';
import type { ClusterEvent, NodeDocument, Sample } from '../documents.js';
import { showBytes, showCount, showDay, showIfKnown, showSeconds, showShare } from '../format.js';
import type { Theme } from '../theme.js';
import { MemoryChart, OperationsChart } from './charts.js';
import { EventFeed } from './event-feed.js';
import { LimitList } from './headroom.js';
import { ActionDialog, type ActionKind, NodeButtons } from './node-actions.js';
import { NodeState } from './node-state.js';
import { NodeSwatch } from './node-swatch.js';
import { PeerLags } from './peer-lags.js';

export interface NodePageProps {
  /** Number or UUID. */
  readonly name: string;
  readonly nodes: readonly NodeDocument[];
  readonly samples: readonly Sample[];
  readonly events: readonly ClusterEvent[];
  readonly theme: Theme;
}

/** All that is known of one node. */
export function NodePage({ name, nodes, samples, events, theme }: NodePageProps) {
  const [wanted, setWanted] = useState<ActionKind>();
  const title = useRef<HTMLHeadingElement>(null);
  useEffect(() => title.current?.focus(), [name]);
  const node = nodes.find(({ number, id }) => String(number) === name || id === name);
  if (node === undefined) {
    return (
      <section class="card" aria-busy={nodes.length === 0}>
        <h2 ref={title} tabIndex={-1}>
          Node {name}
        </h2>
        {nodes.length === 0 ? null : <p class="muted">The cluster has no such node now. It may have left.</p>}
      </section>
    );
  }
  return (
    <>
      <section class="card" aria-labelledby="node-title">
        <div class="card-head node-head">
          <h2 id="node-title" ref={title} tabIndex={-1}>
            <NodeSwatch number={node.number} /> Node {node.number}
          </h2>
          <NodeState node={node} />
          <div class="actions">
            <NodeButtons node={node} onWant={setWanted} />
          </div>
        </div>
        {node.reason === undefined ? null : <p class="why">{node.reason}</p>}
        <dl class="facts grid">
          {factsOf(node).map(([fact, value]) => (
            <div key={fact}>
              <dt>{fact}</dt>
              <dd>{value}</dd>
            </div>
          ))}
        </dl>
        {node.limits.length === 0 ? null : <LimitList limits={node.limits} />}
        {node.lag.length === 0 ? null : (
          <div>
            <div class="tile-label">Records that peers have not acknowledged</div>
            <PeerLags peers={node.lag} />
          </div>
        )}
        {wanted === undefined ? null : <ActionDialog kind={wanted} node={node} onClose={() => setWanted(undefined)} />}
      </section>
      <div class="columns">
        <OperationsChart samples={samples} node={node.number} theme={theme} />
        <MemoryChart samples={samples} node={node.number} theme={theme} />
      </div>
      <EventFeed events={events.filter((event) => event.node === node.number)} />
    </>
  );
}

/** Labels and values for the page. For a node that is down they come from its last answer. */
function factsOf(node: NodeDocument): readonly (readonly [fact: string, value: string])[] {
  const { load, storage, heardAtMs, pid, generation } = node;
  const facts: readonly (readonly [string, string | undefined])[] = [
    ['Address', node.address],
    ['Metrics and probes', node.http === '' ? undefined : node.http],
    ['Host', node.host],
    ['Zone', node.zone === '' ? undefined : node.zone],
    ['Version', node.version],
    ['Process', showIfKnown(pid, String)],
    ['Last answer', load !== undefined || heardAtMs === undefined ? undefined : showDay(heardAtMs)],
    ['Starts', showIfKnown(generation, String)],
    ['Epoch', showIfKnown(node.epoch, String)],
    ['Share of all replicas', showShare(node.share)],
    ['Connections', load && showCount(load.connections)],
    ['Requests in flight', load && showCount(load.pending)],
    ['Memory', showIfKnown(load?.residentBytes, showBytes)],
    ['Loop delay', showIfKnown(load?.eventLoopDelaySeconds, showSeconds)],
    ['Keys', storage && showCount(storage.keys)],
    ['Deletions kept', storage && showCount(storage.tombstones)],
    ['Live data', storage && showBytes(storage.liveBytes)],
    ['Log on disk', storage && showBytes(storage.diskBytes)],
    ['Id', node.id],
  ];
  return facts.flatMap(([fact, value]) => (value === undefined ? [] : [[fact, value] as const]));
}

import { useContext, useMemo, useState } from 'preact/hooks';
import type { Ring } from '../documents.js';
import { showShare } from '../format.js';
import { zoneColor, zonesOf } from '../node-colors.js';
import { NodeColors, NodeSwatch } from './node-swatch.js';
import { RebalanceOffer } from './rebalance-offer.js';

export interface RingCardProps {
  readonly ring: Ring | undefined;
  readonly states: ReadonlyMap<number, string>;
}

/** A run of neighbouring partitions that look the same. */
interface Arc {
  readonly first: number;
  readonly count: number;
  readonly key: number;
}

const OUTER = 100;
const BAND = 13;
const GAP = 3;
const MARK = 3;

/** Draws the replicas of the partitions: one band per position in the preference lists, the first outermost. */
export function RingCard({ ring, states }: RingCardProps) {
  return (
    <section class="card ring-card" aria-labelledby="ring-title">
      <h2 id="ring-title">Ring</h2>
      {ring === undefined ? (
        <p class="muted">No node has told it yet.</p>
      ) : (
        <>
          <RingPicture ring={ring} states={states} />
          <Legend nodes={ring.nodes} states={states} />
          <Marks />
          <Copysets ring={ring} />
          {ring.rebalance === null ? null : <RebalanceOffer reason={ring.rebalance} />}
        </>
      )}
    </section>
  );
}

/** Lists the groups of nodes that hold their partitions among themselves. */
function Copysets({ ring: { copysets } }: { readonly ring: Ring }) {
  return (
    <ul class="hint ring-key" aria-label="Copysets">
      {copysets.map((members, index) => (
        <li key={members[0]}>
          Copyset {index + 1}: {members.length === 1 ? 'node' : 'nodes'} {members.join(', ')}
        </li>
      ))}
    </ul>
  );
}

/** Explains the bands and marks of the picture. */
function Marks() {
  return (
    <ul class="hint ring-key">
      <li>From outside in: first, second and further replicas</li>
      <li>
        <span class="ring-mark critical" /> a replica is away
      </li>
      <li>
        <span class="ring-mark warning" /> another node takes over
      </li>
    </ul>
  );
}

interface LegendProps {
  readonly nodes: Ring['nodes'];
  readonly states: ReadonlyMap<number, string>;
}

/** The colours of the nodes, grouped by zone if there are several zones. */
function Legend({ nodes, states }: LegendProps) {
  const zones = zonesOf(nodes);
  if (zones.length === 0) {
    return (
      <ul class="legend">
        {nodes.map((node) => (
          <LegendNode key={node.number} node={node} state={states.get(node.number)} />
        ))}
      </ul>
    );
  }
  return (
    <ul class="legend">
      {zones.map((name) => {
        const inside = nodes.filter(({ zone }) => zone === name);
        return (
          <li key={name} class="legend-zone">
            <div class="legend-line">
              <span class="swatch" style={{ background: zoneColor(zones, name) }} />
              <strong>{name === '' ? 'no zone' : name}</strong>
              <span class="muted number">{showShare(inside.reduce((sum, { share }) => sum + share, 0))}</span>
            </div>
            <ul class="legend">
              {inside.map((node) => (
                <LegendNode key={node.number} node={{ ...node, zone: '' }} state={states.get(node.number)} />
              ))}
            </ul>
          </li>
        );
      })}
    </ul>
  );
}

interface LegendNodeProps {
  readonly node: Ring['nodes'][0];
  readonly state: string | undefined;
}

function LegendNode({ node: { number, zone, share }, state }: LegendNodeProps) {
  return (
    <li class="legend-line">
      <NodeSwatch number={number} />
      node {number}
      {zone === '' ? null : <span class="muted"> {zone}</span>}
      {isLive(state) ? null : <span class={`chip ${state === 'starting' ? 'info' : 'critical'}`}>{state}</span>}
      <span class="muted number">{showShare(share)}</span>
    </li>
  );
}

function RingPicture({ ring, states }: RingCardProps & { readonly ring: Ring }) {
  const [pointed, setPointed] = useState<number>();
  const { partitions, owners, replicas, nextOwners, nodes } = ring;
  const color = useContext(NodeColors);
  const bands = useMemo(() => {
    return Array.from({ length: replicas }, (_, place) => arcsOf(partitions, (at) => owners[at]?.[place] ?? 0));
  }, [ring]);
  const dead = nodes.filter(({ number }) => !isLive(states.get(number))).map(({ number }) => number);
  const lacking = arcsOf(partitions, (at) => (owners[at]?.some((owner) => dead.includes(owner)) ? 1 : 0));
  const moving = arcsOf(partitions, (at) => (nextOwners?.[at]?.some((owner) => !owners[at]?.includes(owner)) ? 1 : 0));
  const zones = new Map(nodes.map(({ number, zone }) => [number, zone]));
  const point = (event: MouseEvent & { currentTarget: SVGSVGElement }): void => {
    const box = event.currentTarget.getBoundingClientRect();
    const x = event.clientX - box.left - box.width / 2;
    const y = event.clientY - box.top - box.height / 2;
    const turn = (Math.atan2(x, -y) / (2 * Math.PI) + 1) % 1;
    setPointed(Math.min(partitions - 1, Math.floor(turn * partitions)));
  };
  const list = pointed === undefined ? undefined : owners[pointed];
  return (
    <svg
      class="ring"
      viewBox="-112 -112 224 224"
      role="img"
      aria-label={`${partitions} partitions on ${nodes.length} nodes, ${replicas} replicas each`}
      onMouseMove={point}
      onMouseLeave={() => setPointed(undefined)}
    >
      {bands.map((arcs, place) =>
        arcs.map((arc) => (
          <path
            key={`${place}-${arc.first}`}
            d={arcPath(arc, partitions, OUTER - place * (BAND + GAP), BAND)}
            style={{ fill: color(arc.key) }}
            class={dead.includes(arc.key) ? 'arc dead' : 'arc'}
          />
        )),
      )}
      {[
        // Each mark has its own radius, since a partition can lack a replica and be moving at once.
        { arcs: lacking, tone: 'critical', radius: OUTER + GAP + MARK },
        { arcs: moving, tone: 'warning', radius: OUTER + GAP + 2 * MARK + 1 },
      ].map(({ arcs, tone, radius }) =>
        arcs
          .filter(({ key }) => key === 1)
          .map((arc) => (
            <path key={`${tone}-${arc.first}`} d={arcPath(arc, partitions, radius, MARK)} class={`mark ${tone}`} />
          )),
      )}
      {pointed === undefined ? null : (
        <path
          d={arcPath({ first: pointed, count: 1, key: 0 }, partitions, OUTER, (BAND + GAP) * replicas)}
          class="pointed"
        />
      )}
      <text class="ring-number" y={list === undefined ? -2 : -14}>
        {pointed === undefined ? partitions : pointed}
      </text>
      <text class="ring-text" y={list === undefined ? 14 : 2}>
        {pointed === undefined ? 'partitions' : 'partition'}
      </text>
      {list?.map((owner, place) => (
        <text key={owner} class="ring-text" y={16 + place * 11}>
          {place + 1}. node {owner}
          {zones.get(owner) === '' ? '' : ` (${zones.get(owner)})`}
        </text>
      ))}
    </svg>
  );
}

function isLive(state = 'up'): boolean {
  return state === 'up' || state === 'draining';
}

function arcsOf(partitions: number, keyOf: (partition: number) => number): Arc[] {
  const arcs: Arc[] = [];
  for (let at = 0; at < partitions; at++) {
    const key = keyOf(at);
    const last = arcs.at(-1);
    if (last !== undefined && last.key === key) arcs[arcs.length - 1] = { ...last, count: last.count + 1 };
    else arcs.push({ first: at, count: 1, key });
  }
  return arcs;
}

function arcPath({ first, count }: Arc, partitions: number, radius: number, width: number): string {
  // SVG cannot draw an arc whose ends coincide, so a full circle stops just short.
  const end = count === partitions ? first + count - 0.001 : first + count;
  const at = (partition: number, distance: number): string => {
    const angle = (partition / partitions) * 2 * Math.PI;
    return `${(Math.sin(angle) * distance).toFixed(3)} ${(-Math.cos(angle) * distance).toFixed(3)}`;
  };
  const inner = radius - width;
  const large = count > partitions / 2 ? 1 : 0;
  return `M${at(first, radius)}A${radius} ${radius} 0 ${large} 1 ${at(end, radius)}L${at(end, inner)}A${inner} ${inner} 0 ${large} 0 ${at(first, inner)}Z`;
}

import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import type { Sample } from '../documents.js';
import { showBytes, showRate, showSeconds, showTime } from '../format.js';
import { operationColors, operationLabel } from '../operation-kinds.js';
import type { Theme } from '../theme.js';

const HEIGHT = 220;
/** The seconds between two labels of the time axis. */
const TIME_STEPS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 900, 3600, 21_600, 86_400];
const BYTE_STEPS = Array.from({ length: 50 }, (_, power) => 2 ** power);
const KINDS_SHOWN = 6;
/** The smallest range of the y axis. It is below every measurable value. */
const SCALE_MIN = 1e-6;

interface Line {
  readonly label: string;
  /** Name of a CSS variable. */
  readonly color: string;
  readonly values: readonly (number | null)[];
  readonly isDashed?: boolean;
}

interface ChartProps {
  readonly samples: readonly Sample[];
  readonly theme: Theme;
}

/** Operations per second: of one node, or of the cluster with a line for each of the busiest kinds and for failures. */
export function OperationsChart({ samples, theme, node }: ChartProps & { readonly node?: number }) {
  const lines =
    node === undefined ? [...kindLines(samples, busiest(samples)), ...failedLines(samples)] : [nodeLine(samples, node)];
  return (
    <section class="card" aria-labelledby="operations-title">
      <h2 id="operations-title">Operations per second</h2>
      <Chart samples={samples} lines={lines} show={showRate} theme={theme} />
    </section>
  );
}

function kindLines(samples: readonly Sample[], kinds: readonly string[]): Line[] {
  const colors = operationColors(kinds);
  return kinds.map((kind, at) => ({
    label: operationLabel(kind),
    color: colors[at] ?? '',
    // A sample in which no node answered is a gap, not a zero.
    values: samples.map(({ operations, nodes }) => (Object.keys(nodes).length === 0 ? null : (operations[kind] ?? 0))),
  }));
}

/** No line while nothing has failed. */
function failedLines(samples: readonly Sample[]): Line[] {
  const values = samples.map(({ failures, nodes }) =>
    Object.keys(nodes).length === 0 ? null : Object.values(failures).reduce((total, rate) => total + rate, 0),
  );
  return values.some(Boolean) ? [{ label: 'failed', color: '--critical', values, isDashed: true }] : [];
}

function nodeLine(samples: readonly Sample[], node: number): Line {
  const values = samples.map(({ nodes }) => nodes[node]?.operations ?? null);
  return { label: `node ${node}`, color: '--series-0', values };
}

/** The memory that data takes, and that of the whole processes: of one node, or of all that answer. */
export function MemoryChart({ samples, theme, node }: ChartProps & { readonly node?: number }) {
  const line = (label: string, color: string, field: 'accountedBytes' | 'residentBytes'): Line => ({
    label,
    color,
    values: samples.map(({ nodes }) => {
      const sizes = (node === undefined ? Object.values(nodes) : [nodes[node]]).flatMap((one) => one?.[field] ?? []);
      return sizes.length === 0 ? null : sizes.reduce((sum, bytes) => sum + bytes);
    }),
  });
  const lines = [line('data', '--series-0', 'accountedBytes'), line('in all', '--series-7', 'residentBytes')];
  return (
    <section class="card" aria-labelledby="memory-title">
      <h2 id="memory-title">{node === undefined ? 'Memory of all nodes' : 'Memory'}</h2>
      <Chart samples={samples} lines={lines} show={showBytes} theme={theme} />
    </section>
  );
}

/** How long operations of one kind take. */
export function LatencyChart({ samples, theme }: ChartProps) {
  const [chosen, setChosen] = useState<string>();
  const measured = new Set(samples.flatMap(({ latency }) => Object.keys(latency)));
  const kinds = [...measured].sort();
  const kind = chosen ?? busiest(samples).find((candidate) => measured.has(candidate)) ?? kinds[0] ?? 'get';
  const line = (label: string, read: (point: { p50: number; p99: number }) => number, isDashed: boolean): Line => ({
    label,
    isDashed,
    color: operationColors([kind])[0] ?? '',
    values: samples.map(({ latency }) => (latency[kind] === undefined ? null : read(latency[kind]))),
  });
  const lines = [line('p50', ({ p50 }) => p50, false), line('p99', ({ p99 }) => p99, true)];
  return (
    <section class="card" aria-labelledby="latency-title">
      <div class="card-head">
        <h2 id="latency-title">Latency</h2>
        <label class="hidden" for="latency-kind">
          Operation
        </label>
        <select id="latency-kind" value={kind} onChange={(event) => setChosen(event.currentTarget.value)}>
          {(kinds.length === 0 ? [kind] : kinds).map((name) => (
            <option key={name} value={name}>
              {operationLabel(name)}
            </option>
          ))}
        </select>
      </div>
      <Chart samples={samples} lines={lines} show={showSeconds} theme={theme} />
    </section>
  );
}

interface PlotProps {
  readonly samples: readonly { readonly atMs: number }[];
  readonly theme: Theme;
  readonly lines: readonly Line[];
  readonly show: (value: number) => string;
}

export function Chart({ samples, lines, show, theme }: PlotProps) {
  /** Unix seconds. */
  const times = samples.map(({ atMs }) => atMs / 1000);
  const place = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(undefined as unknown as uPlot);
  const isEmpty = lines.every(({ values }) => values.every((value) => value === null));
  const shape = lines.map(({ label, color }) => `${label}${color}`).join();
  /** The index of the sample under the pointer. Without one, the legend shows the newest values. */
  const [pointed, setPointed] = useState<number | null>(null);
  const data = [times, ...lines.map(({ values }) => values)] as unknown as uPlot.AlignedData;
  useEffect(() => {
    const element = place.current;
    if (element === null) return;
    const made = new uPlot(optionsFor(element.clientWidth, lines, show, isEmpty, setPointed), data, element);
    plot.current = made;
    const resized = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height: HEIGHT }));
    resized.observe(element);
    return () => {
      resized.disconnect();
      made.destroy();
    };
  }, [theme, shape, isEmpty]);
  useEffect(() => plot.current?.setData(data), [times.at(-1), shape]);
  const shown = lines.map(({ values }) => {
    const value = pointed === null ? values.findLast((candidate) => candidate !== null) : values[pointed];
    return value == null ? '–' : show(value);
  });
  const shownAt = pointed === null ? undefined : times[pointed];
  return (
    <>
      <div class="chart-place">
        <div
          ref={place}
          class="chart"
          role="img"
          aria-label={lines.map(({ label }, at) => `${label} ${shown[at]}`).join(', ')}
        />
        {isEmpty ? <p class="chart-empty muted">Nothing was measured yet.</p> : null}
      </div>
      <ul class="legend inline">
        {lines.map(({ label, color, isDashed }, at) => (
          <li key={label} class="legend-line">
            <span class={`line ${isDashed ? 'dashed' : ''}`} style={{ borderColor: `var(${color})` }} />
            {label} <span class="muted number">{shown[at]}</span>
          </li>
        ))}
        {shownAt === undefined ? null : <li class="muted number">at {showTime(shownAt * 1000)}</li>}
      </ul>
    </>
  );
}

function optionsFor(
  width: number,
  lines: readonly Line[],
  show: (value: number) => string,
  isEmpty: boolean,
  onPoint: (sample: number | null) => void,
): uPlot.Options {
  const axis = {
    stroke: cssColor('--muted'),
    grid: { stroke: cssColor('--grid'), width: 1 },
    ticks: { show: false },
    font: `12px ${cssColor('--font')}`,
  };
  return {
    width,
    height: HEIGHT,
    legend: { show: false },
    cursor: { y: false, points: { size: 7 } },
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)] },
    // The right padding leaves room for half of a time label.
    padding: [8, 28, 0, 0],
    scales: { y: { range: (_plot, _low, high) => [0, Math.max(high * 1.1, SCALE_MIN)] } },
    axes: [
      {
        ...axis,
        size: 30,
        space: 80,
        incrs: TIME_STEPS,
        values: (_plot, splits) => splits.map((at) => showTime(at * 1000)),
      },
      {
        ...axis,
        size: 64,
        ...(show === showBytes && { incrs: BYTE_STEPS }),
        values: (_plot, splits) => {
          // If all values are zero, only the zero gets a label.
          const isFlat = isEmpty || (splits.at(-1) ?? 0) <= SCALE_MIN;
          return splits.map((value) => (value === 0 && !isEmpty ? '0' : isFlat ? '' : show(value)));
        },
      },
    ],
    series: [
      {},
      ...lines.map(({ label, color, isDashed }) => ({
        label,
        stroke: cssColor(color),
        width: 2,
        points: { show: false },
        ...(isDashed === true ? { dash: [6, 4] } : {}),
      })),
    ],
  };
}

function busiest(samples: readonly Sample[]): string[] {
  const totals = new Map<string, number>();
  for (const { operations } of samples) {
    for (const [kind, rate] of Object.entries(operations)) totals.set(kind, (totals.get(kind) ?? 0) + rate);
  }
  const happened = [...totals].filter(([, total]) => total > 0).sort(([, a], [, b]) => b - a);
  const kinds = happened.slice(0, KINDS_SHOWN).map(([kind]) => kind);
  return kinds.length === 0 ? ['get', 'set'] : kinds;
}

/** The current value of a CSS variable, since a canvas cannot use variables. */
function cssColor(name: string): string {
  return getComputedStyle(document.documentElement).getPropertyValue(name).trim();
}

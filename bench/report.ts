import type { Machine } from './machine.js';
import { meetsTarget, type Row } from './rows/row.js';
import type { Spread } from './statistics.js';

/** Everything a run found out. */
export interface Results {
  readonly machine: Machine;
  readonly rounds: number;
  readonly seconds: number;
  readonly rows: readonly Row[];
  readonly notes: readonly string[];
}

export function reportText(results: Results): string {
  const { machine, rows } = results;
  const versions = Object.entries(machine.versions).map(([name, version]) => `${name} ${version}`);
  const lines = [
    `${machine.cores} cores, ${machine.cpu}, ${machine.memoryGiB} GiB, Linux ${machine.kernel}, load ${machine.loadBefore.toFixed(2)} before`,
    versions.join(', '),
    `median of ${results.rounds} rounds of ${results.seconds} s (least – greatest); 16-byte keys, 100-byte values unless a row says otherwise`,
    ...machine.warnings.map((warning) => `warning: ${warning}`),
    ...results.notes,
  ];
  if (rows.length > 0) lines.push('', ...figureTable(rows), '', ...cpuTable(rows), '', ...latencyTable(rows));
  return `${lines.join('\n')}\n`;
}

function figureTable(rows: readonly Row[]): string[] {
  const head = ['', 'MemDB', 'peer', 'against', 'MemDB / peer', 'target', ''];
  return aligned([
    head,
    ...rows.map((row) => [
      row.title,
      figure(row.memdb.median, row.unit),
      figure(row.theirs.median, row.unit),
      row.peer,
      range(row.ratio),
      bound(row),
      verdict(row),
    ]),
  ]);
}

function cpuTable(rows: readonly Row[]): string[] {
  const measured = rows.filter((row) => row.cpu !== undefined);
  if (measured.length === 0) return [];
  const head = [
    'CPU ns per operation',
    'MemDB',
    'peer',
    'peer / MemDB',
    'other end, MemDB',
    'other end, peer',
    'busiest server, MemDB',
    'busiest server, peer',
  ];
  const body = measured.map((row) => [
    row.title,
    nanoseconds(row.cpu?.memdb),
    nanoseconds(row.cpu?.peer),
    row.cpuRatio === undefined ? '' : range(row.cpuRatio),
    nanoseconds(row.otherCpu?.memdb),
    nanoseconds(row.otherCpu?.peer),
    nanoseconds(row.busiestCpu?.memdb),
    nanoseconds(row.busiestCpu?.peer),
  ]);
  return [
    ...aligned([head, ...body]),
    'the process under test is the server, with the generator at the other end; in client rows it is the client library',
  ];
}

function latencyTable(rows: readonly Row[]): string[] {
  const body = rows.flatMap((row) => {
    if (row.latency === undefined) return [];
    return (['memdb', 'peer'] as const).map((side) => {
      const latency = row.latency?.[side];
      const values = [latency?.p50Ms, latency?.p90Ms, latency?.p99Ms, latency?.p999Ms, latency?.maxMs];
      const name = side === 'memdb' ? 'MemDB' : row.peer;
      return [row.title, name, ...values.map((value) => (value ?? Number.NaN).toFixed(2))];
    });
  });
  if (body.length === 0) return [];
  return [...aligned([['latency in ms', '', 'p50', 'p90', 'p99', 'p99.9', 'max'], ...body]), ''];
}

function verdict(row: Row): string {
  if (row.target === undefined) return '';
  return meetsTarget(row) ? 'ok' : 'target missed';
}

function bound({ target, unit }: Row): string {
  if (target === undefined) return '';
  const value = target.of === 'ratio' ? `${target.value} ×` : figure(target.value, unit);
  return `${target.kind === 'at least' ? '≥' : '≤'} ${value}`;
}

function figure(value: number, unit: Row['unit']): string {
  if (Number.isNaN(value)) return 'unknown';
  switch (unit) {
    case 'ops/s':
      return `${Math.round(value).toLocaleString('en')}/s`;
    case 'bytes/key':
      return `${value.toFixed(1)} B`;
    case 'MiB':
      return `${value.toFixed(1)} MiB`;
    case 'seconds':
      return `${value.toFixed(3)} s`;
    case 'milliseconds':
      return `${value.toFixed(2)} ms`;
    case 'nanoseconds':
      return `${Math.round(value).toLocaleString('en')} ns`;
  }
}

function nanoseconds(value: Spread | undefined): string {
  return value === undefined || Number.isNaN(value.median) ? '' : Math.round(value.median).toLocaleString('en');
}

function times(value: number): string {
  return `${value.toFixed(2)} ×`;
}

function range(value: Spread): string {
  const least = value.min.toFixed(2);
  const greatest = value.max.toFixed(2);
  return least === greatest ? times(value.median) : `${times(value.median)} (${least} – ${greatest})`;
}

/** Columns padded to their widest cell; the first is text, the others are figures. */
export function aligned(table: readonly (readonly string[])[]): string[] {
  const widths = table[0].map((_, column) => Math.max(...table.map((line) => line[column].length)));
  return table.map((line) =>
    line
      .map((cell, column) => (column === 0 ? cell.padEnd(widths[column]) : cell.padStart(widths[column])))
      .join('  ')
      .trimEnd(),
  );
}

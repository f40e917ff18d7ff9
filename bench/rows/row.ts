import type { Percentiles } from '../generators/histogram.js';
import type { RunResult } from '../generators/jobs.js';
import { ratios, type Spread, spread } from '../statistics.js';

/** A bound that a row has to keep. */
export interface Bound {
  readonly kind: 'at least' | 'at most';
  readonly value: number;
  /** What it bounds: MemDB's figure over the peer's, or MemDB's figure itself. */
  readonly of: 'ratio' | 'figure';
}

export interface CpuPerOperation {
  readonly memdb: Spread;
  readonly peer: Spread;
}

/** One line of the table: a figure of MemDB's beside the same figure of a peer. */
export interface Row {
  readonly title: string;
  readonly unit: 'ops/s' | 'bytes/key' | 'MiB' | 'seconds' | 'milliseconds' | 'nanoseconds';
  readonly peer: string;
  readonly memdb: Spread;
  readonly theirs: Spread;
  /** MemDB over peer, round by round. */
  readonly ratio: Spread;
  /** Nanoseconds a request costs the process under test (the server, or the client in the client rows). */
  readonly cpu?: CpuPerOperation;
  /** Peer over MemDB, round by round: above 1, MemDB is cheaper. */
  readonly cpuRatio?: Spread;
  /** Nanoseconds of the process at the other end (the generator, or the server in the client rows). */
  readonly otherCpu?: CpuPerOperation;
  /** Nanoseconds of the server that used most. */
  readonly busiestCpu?: CpuPerOperation;
  readonly latency?: { readonly memdb: Percentiles; readonly peer: Percentiles };
  readonly target: Bound | undefined;
}

/** The rounds of two sides. */
export interface Rounds {
  readonly memdb: readonly RunResult[];
  readonly peer: readonly RunResult[];
}

/** Whose CPU the table sets beside the wall clock: the server under a generator, or a client library. */
export type UnderTest = 'server' | 'client';

export function rowOfRounds(
  title: string,
  peer: string,
  all: Rounds,
  target?: Bound,
  underTest: UnderTest = 'server',
): Row {
  const rounds = withoutStalledPeer(all);
  const rates = sides(rounds, (run) => run.operations / run.seconds);
  const server = sides(rounds, (run) => run.serverCpuNs / run.operations);
  const generator = sides(rounds, (run) => run.generatorCpuNs / run.operations);
  const cpu = underTest === 'server' ? server : generator;
  const latency = latencies(rounds);
  return {
    title,
    unit: 'ops/s',
    peer,
    memdb: spread(rates.memdb),
    theirs: spread(rates.peer),
    ratio: spread(ratios(rates.memdb, rates.peer)),
    cpu: spreads(cpu),
    cpuRatio: spread(ratios(cpu.peer, cpu.memdb)),
    busiestCpu: spreads(sides(rounds, (run) => run.busiestCpuNs / run.operations)),
    otherCpu: spreads(underTest === 'server' ? generator : server),
    ...(latency === undefined ? {} : { latency }),
    target,
  };
}

/** The CPU time of the server for each operation, of one side over that of the other. */
export function rowOfCpu(title: string, peer: string, rounds: Rounds, target?: Bound): Row {
  const cpu = sides(rounds, (run) => run.serverCpuNs / run.operations);
  const ratio = spread(ratios(cpu.memdb, cpu.peer));
  return { title, unit: 'nanoseconds', peer, memdb: spread(cpu.memdb), theirs: spread(cpu.peer), ratio, target };
}

/** Two figures that were measured once. */
export function rowOfFigures(
  title: string,
  unit: Row['unit'],
  peer: string,
  ours: number,
  theirs: number,
  target?: Bound,
): Row {
  const figures = { memdb: spread([ours]), theirs: spread([theirs]), ratio: spread([ours / theirs]) };
  return { title, unit, peer, ...figures, target };
}

export function atLeast(ratio: number): Bound {
  return { kind: 'at least', value: ratio, of: 'ratio' };
}
export function atMost(value: number, of: Bound['of'] = 'ratio'): Bound {
  return { kind: 'at most', value, of };
}

export function meetsTarget({ target, ratio, memdb }: Row): boolean {
  if (target === undefined) return true;
  const { median } = target.of === 'ratio' ? ratio : memdb;
  return target.kind === 'at least' ? median >= target.value : median <= target.value;
}

/** Leaves out the rounds in which the peer stayed below half of its median, since those would flatter MemDB. */
function withoutStalledPeer({ memdb, peer }: Rounds): Rounds {
  const rates = peer.map(({ operations, seconds }) => operations / seconds);
  const { median } = spread(rates);
  if (median === 0) throw new Error('the peer answered nothing in most rounds');
  const isKept = (_run: RunResult, at: number): boolean => rates[at] >= median / 2;
  return { memdb: memdb.filter(isKept), peer: peer.filter(isKept) };
}

interface BySide {
  readonly memdb: readonly number[];
  readonly peer: readonly number[];
}

function sides(rounds: Rounds, figure: (run: RunResult) => number): BySide {
  return { memdb: rounds.memdb.map(figure), peer: rounds.peer.map(figure) };
}

function spreads(values: BySide): CpuPerOperation {
  return { memdb: spread(values.memdb), peer: spread(values.peer) };
}

/** Latency of the round in the middle of each side, by its 99th percentile. */
function latencies(rounds: Rounds): Row['latency'] {
  const middle = (runs: readonly RunResult[]): Percentiles | undefined => {
    const known = runs.map((run) => run.latency).filter((latency) => latency !== undefined);
    return known.sort((a, b) => a.p99Ms - b.p99Ms)[known.length >> 1];
  };
  const [memdb, peer] = [middle(rounds.memdb), middle(rounds.peer)];
  return memdb === undefined || peer === undefined ? undefined : { memdb, peer };
}

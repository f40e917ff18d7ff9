import { atLeast, atMost, type Targets } from './row.js';

type TargetName =
  | 'getDepth64'
  | 'setDepth64'
  | 'depth1'
  | 'processes'
  | 'processesCpu'
  | 'durableDepth64'
  | 'durableDepth1'
  | 'clusterDepth64'
  | 'clusterDepth1'
  | 'casDistinct'
  | 'casFresh'
  | 'serialAdds'
  | 'firstSeconds'
  | 'serialOneNode'
  | 'serialThreeNodes'
  | 'serialScript'
  | 'serialBytes'
  | 'smallCollection'
  | 'largeCollection'
  | 'largeSortedSet'
  | 'queue'
  | 'collectionBytes'
  | 'delivery'
  | 'returnPause'
  | 'jobs'
  | 'jobsWithBacklog'
  | 'churnFlat'
  | 'churnBack'
  | 'churnResidentBack'
  | 'accountedBytes'
  | 'residentBytes'
  | 'restart'
  | 'client'
  | 'redisGet'
  | 'redisSet'
  | 'redisMset'
  | 'redisIncr'
  | 'redisCollection'
  | 'goodput'
  | 'redisDepth1'
  | 'redisDurable'
  | 'background'
  | 'flat'
  | 'join';

/**
 * What each row is held to: `target` and `cpuTarget` as docs/benchmarks.md explains them, `floor` the least that a
 * release may show on a noisy machine.
 */
export const TARGETS: Readonly<Record<TargetName, Targets>> = {
  getDepth64: { target: atLeast(1.5), floor: atLeast(1.2), cpuTarget: 1.5 },
  setDepth64: { target: atLeast(1.25), floor: atLeast(0.9), cpuTarget: 1.25 },
  depth1: { target: atLeast(1), floor: atLeast(0.8), cpuTarget: 1 },
  processes: { target: atLeast(1.8) },
  processesCpu: { target: atMost(1.1, 'ratio') },
  durableDepth64: { target: atLeast(1.5), floor: atLeast(1.3) },
  durableDepth1: { target: atLeast(1) },
  clusterDepth64: { target: atLeast(50), floor: atLeast(30) },
  clusterDepth1: { target: atLeast(8) },
  casDistinct: { target: atLeast(4) },
  casFresh: { target: atLeast(3) },
  serialAdds: { target: atLeast(100) },
  firstSeconds: { target: atLeast(0.7) },
  serialOneNode: { target: atMost(2, 'ratio') },
  serialThreeNodes: { target: atMost(2.5, 'ratio') },
  serialScript: { target: atMost(6, 'ratio') },
  serialBytes: { target: atMost(32, 'excess') },
  smallCollection: { target: atMost(2, 'ratio') },
  largeCollection: { target: atMost(3, 'ratio') },
  largeSortedSet: { target: atMost(5, 'ratio') },
  queue: { target: atLeast(0.7) },
  collectionBytes: { target: atMost(1.5, 'ratio') },
  delivery: { target: atMost(3, 'ratio') },
  returnPause: { target: atMost(1000, 'figure') },
  jobs: { target: atLeast(0.5) },
  jobsWithBacklog: { target: atLeast(0.7) },
  churnFlat: { target: atMost(1.1, 'ratio') },
  // Two segments of the log; a process also keeps its compiled code and a larger heap.
  churnBack: { target: atMost(32, 'excess') },
  churnResidentBack: { target: atMost(128, 'excess') },
  accountedBytes: { target: atMost(0.7, 'ratio'), floor: atMost(165, 'figure') },
  residentBytes: { target: atMost(0.95, 'ratio') },
  restart: { target: atMost(0.45, 'ratio'), floor: atMost(0.8, 'figure') },
  background: { target: atMost(1.5, 'ratio') },
  flat: { target: atMost(1.15, 'ratio') },
  join: { target: atMost(2, 'ratio') },
  redisGet: { target: atLeast(1.5) },
  redisSet: { target: atLeast(1) },
  redisMset: { target: atLeast(0.9) },
  redisIncr: { target: atLeast(0.6) },
  redisCollection: { target: atLeast(0.3) },
  goodput: { target: atLeast(0.8) },
  redisDepth1: { target: atLeast(0.85) },
  redisDurable: { target: atLeast(1.2) },
  client: { target: atLeast(2.5), floor: atLeast(2), cpuTarget: 4 },
};

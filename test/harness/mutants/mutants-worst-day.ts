import type { Mutant } from './mutants.js';

export const WORST_DAY_MUTANTS: readonly Mutant[] = [
  {
    name: 'door-admits-everything',
    why: 'A node begins all that its clients have sent.',
    workload: 'bursts',
    file: 'dist/src/redis/admission/admission.js',
    find: 'const WORK_BYTES = 2 * MiB;',
    replace: 'const WORK_BYTES = 2000 * MiB;',
  },
  {
    name: 'deadline-counts-the-queue',
    why: 'A Redis command times out although its replicas make progress.',
    workload: 'bursts',
    file: 'dist/src/requests/deadlines.js',
    find: 'const PATIENT_TIMEOUTS_MAX = 60;',
    replace: 'const PATIENT_TIMEOUTS_MAX = 0;',
  },
  {
    name: 'proposer-never-yields',
    why: 'A proposer that was outbid bids again, and both replay the journal in turns.',
    workload: 'duels',
    file: 'dist/src/serial/proposer-directory.js',
    find: 'return next === self ? 0 : next;',
    replace: 'return 0;',
  },
  {
    name: 'answering-counts-as-fit',
    why: 'A node keeps its keys although it reaches no majority.',
    workload: 'half-failures',
    file: 'dist/src/requests/vitals.js',
    find: 'this.#reports[member] = { generation, number, disk, isBusy, unreached, databases, takesDatabases };',
    replace: '',
  },
  {
    name: 'no-detour',
    why: 'A subscriber waits in silence for the messages of a node behind a cut link.',
    workload: 'half-failures',
    file: 'dist/src/messages/detours.js',
    find: 'broker.onUp(end, uuidOf(member));',
    replace: '',
  },
  {
    name: 'yielded-proposal-runs-again',
    why: 'A proposer hands on an operation that its rival has adopted already.',
    workload: 'redis-cuts-fixed-format5',
    file: 'dist/src/serial/lost-proposals.js',
    find: 'const adopted = having(Resolution.applied);',
    replace: 'const adopted = undefined;',
  },
];

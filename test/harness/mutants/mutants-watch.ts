import type { Edit, Mutant } from './mutants.js';

const LOOP = 'dist/src/watch/watch-loop.js';
const STEP = 'dist/src/watch/step.js';
const PAGES = 'dist/src/watch/log-pages.js';
const STATE = 'protocol/dist/watch-state.js';

const MATCHES = 'if (this.#prefixes.matches(cursor.segment.bytes, cursor.keyStart, this.nameLength))';
const GATHER = '(page === undefined ? [] : this.#collectChangedKeys(page, log))';
const NEW_STEP = 'const step = new WatchStep(watchers, prefixes, request.after, pages, listed, lsnAtStop);';

/** A watcher that arrives while keys are being read is answered from those reads. */
const LATE_WATCHERS_SHARE: Edit = {
  file: LOOP,
  find: 'for (const watcher of [...watchers].sort(',
  replace:
    'for (const watcher of [...this.waiting].filter((late) => watchers.some((early) => early.prefix === late.prefix && early.positions !== undefined && step.outcomeOf(early).kind === "changes")).concat(watchers).filter((one, at, all) => all.indexOf(one) === at).sort(',
};

/** Planted in the change feed: designs that look right, and lose an event (docs/design/watch.md). */
export const WATCH_MUTANTS: readonly Mutant[] = [
  {
    name: 'watch-expiry-without-record',
    why: 'A value that expires gets no tombstone, so a watch that has resumed never hears of it.',
    test: 'test/watch/watches.copy.sim.test.ts',
    file: 'dist/src/keys/expiry.js',
    find: 'store.partitionVersions.isWatched(segment, offset) ||',
    replace: '',
  },
  {
    name: 'watch-tells-what-one-owner-has',
    why: 'A watcher receives the version of one replica, which a quorum read may not return.',
    workload: 'watch',
    file: 'dist/src/server/operations-for-watches.js',
    find: 'client.get(key, Consistency.quorum,',
    replace: 'client.get(key, Consistency.one,',
  },
  {
    name: 'watch-fed-by-coordinators',
    why: 'A log reports only plain writes that its own node coordinated, so they are missed if that node dies.',
    workload: 'watch',
    file: PAGES,
    find: MATCHES,
    replace: `if (kind <= RecordKind.tombstone && cursor.node !== this.#request.self) continue; ${MATCHES}`,
    also: [
      {
        file: PAGES,
        find: 'new PrefixLogScan(request,',
        replace: 'new PrefixLogScan({ ...request, self: this.#options.self },',
      },
    ],
  },
  {
    name: 'watch-goes-by-stamps',
    why: 'A log reports only records above the highest stamp so far, although stamps arrive out of order.',
    workload: 'watch',
    file: PAGES,
    find: MATCHES,
    replace: `if (cursor.counter < this.highest) continue; this.highest = cursor.counter; ${MATCHES}`,
  },
  {
    name: 'watch-follows-one-log',
    why: 'A watch follows only one log, so its read may run before the other replicas have the write.',
    workload: 'watch-cuts',
    file: STEP,
    find: GATHER,
    replace:
      '(page === undefined || (logs.length === 3 && log < 3 && log !== logs.findIndex(Boolean)) ? [] : this.#collectChangedKeys(page, log))',
  },
  {
    name: 'watch-looks-for-purges-once',
    why: 'Only the first request of a watch checks whether the logs have erased records above its positions.',
    workload: 'watch-purge',
    file: STEP,
    find: '(positions[log] < page.erasedLsn ||',
    replace: '((request.waitMs === 0 && positions[log] < page.erasedLsn) ||',
    also: [
      { file: STEP, find: '#resumePositions({ positions })', replace: '#resumePositions({ positions, request })' },
    ],
  },
  {
    name: 'watch-content-with-most-logs',
    why: 'A watcher gets no gap event unless most logs have erased records above its positions.',
    workload: 'watch-purge',
    file: STEP,
    find: 'this.#logs.some(isLost)',
    replace: '2 * this.#logs.filter(isLost).length >= this.#logs.length',
  },
  {
    name: 'watch-token-before-its-events',
    why: 'Each event carries the token of its whole reply, so a program that stops midway skips the rest.',
    workload: 'watch',
    file: STATE,
    find: 'this.#report(version, before, news)',
    replace: 'this.#report(version, this.token, news)',
  },
  {
    name: 'watch-skips-what-a-log-got-while-away',
    why: 'A log that becomes reachable again is followed from its end.',
    workload: 'watch-cuts',
    file: LOOP,
    find: NEW_STEP,
    replace: `const before = this.last ?? pages; this.last = pages; pages = pages.map((page, log) => page && !before[log] ? { ...page, names: [], lsns: [], reachLsn: page.endLsn } : page); ${NEW_STEP}`,
  },
  {
    name: 'watch-token-at-the-end-while-behind',
    why: 'A watcher that is still catching up gets a token for the ends of the logs.',
    workload: 'watch',
    file: STEP,
    find: 'this.#pageFor(from, log)?.reachLsn ?? 0',
    replace: 'this.#logs[log]?.endLsn ?? this.#pageFor(from, log)?.reachLsn ?? 0',
  },
  {
    name: 'watch-skips-names-told-to-others',
    why: 'A node skips records that it has already processed, so a resumed watcher misses them.',
    workload: 'watch',
    file: LOOP,
    find: NEW_STEP,
    replace: `const seen = this.seen ?? []; this.seen = pages.map((page, log) => Math.max(seen[log] ?? 0, page?.lsns.at(-1) ?? 0)); pages = pages.map((page, log) => page && { ...page, names: page.names.filter((_, at) => !(page.lsns[at] <= seen[log])), lsns: page.lsns.filter((lsn) => !(lsn <= seen[log])) }); ${NEW_STEP}`,
  },
  {
    name: 'watch-positions-after-the-listing',
    why: 'Logs are followed only from the end of the initial listing, so changes during it are missed.',
    workload: 'watch',
    file: STEP,
    find: GATHER,
    replace:
      '(page === undefined || (listed !== undefined && log < logs.length) ? [] : this.#collectChangedKeys(page, log))',
  },
  {
    name: 'watch-follows-unsynced-records',
    why: 'A watch position advances past unsynced records, whose LSNs are reused after a power cut.',
    workload: 'watch',
    file: PAGES,
    find: 'store.syncNow(() => done(out.bytes.subarray(0, out.end)));',
    replace: 'done(out.bytes.subarray(0, out.end));',
  },
  {
    name: 'watch-reads-a-key-twice-at-once',
    why: 'Watch steps run concurrently and answer any waiting watcher, so an older read may be delivered last.',
    test: 'test/watch/watch-loop.test.ts',
    file: LOOP,
    find: 'if (this.#isStepping) return;',
    replace: '',
    also: [
      { file: LOOP, find: 'if (number === this.#stepNumber) this.#answerWatchers(', replace: 'this.#answerWatchers(' },
      LATE_WATCHERS_SHARE,
      { file: STATE, find: 'order !== undefined && order <= 0', replace: 'order === 0' },
    ],
  },
  {
    name: 'watch-shares-a-read-under-way',
    why: 'A watcher is answered from a read that began before its request, and may see a key go back.',
    test: 'test/watch/watch-loop.test.ts',
    ...LATE_WATCHERS_SHARE,
  },
  {
    name: 'watch-shares-pages-of-other-prefixes',
    why: 'A watcher is served from pages that were requested before it came, and without its prefix.',
    test: 'test/watch/watch-loop.test.ts',
    file: LOOP,
    find: ' && prefixes.has(watcher.prefix)',
    replace: '',
  },
  {
    name: 'watch-takes-a-busy-watcher-for-a-quiet-one',
    why: 'Watchers at the same positions share an outcome, although only some of them have changed keys.',
    workload: 'watch',
    file: STEP,
    find: 'positions === undefined || !this.#isQuiet(watcher)',
    replace: 'positions === undefined',
  },
  {
    name: 'watch-no-gap-when-owners-change',
    why: 'A token stays valid when the replicas change, so records in the logs of new replicas are missed.',
    workload: 'watch-moves',
    file: 'dist/src/watch/watch-tokens.js',
    find: 'view.setUint16(clusterId.length + 2 * at, replica, true);',
    replace: ';',
  },
];

import { JOB_LIMITS, ONCE_MS } from '@memdb/protocol';
import test from 'ava';
import { SimRandom } from '../../harness/simulator/world/sim-random.js';
import { commit, type Plain, SpaceRounds, type Words } from './space-rounds.js';

const enqueue = (data: string, key = '', ifWaiting = 'append', delayMs = 0): Words => [
  'memdb.enqueue',
  'q',
  JSON.stringify(data),
  'px',
  delayMs,
  key,
  ifWaiting,
];

function take(space: SpaceRounds, most = 100, { perSpace = 0, attempts = 3 } = {}) {
  const [token, ...items] = space.one('memdb.take', 'q', most, 1000, perSpace, attempts, 100);
  return Array.from({ length: items.length / 5 }, (_, at) => {
    const [id, attempt, firstDueMs, key, data] = items.slice(5 * at);
    return { id, attempt, firstDueMs, key, data: JSON.parse(data), lease: [id, token] };
  });
}

const dataOf = (jobs: { data: string }[]) => jobs.map(({ data }) => data);
const countsOf = (space: SpaceRounds) => space.one('memdb.queues')[0]?.slice(1, 5) ?? [0, 0, 0, 0];

function listed(space: SpaceRounds, state: string, most = 7): Plain[] {
  const jobs: Plain[] = [];
  for (let after = ''; after !== null;) {
    const [next, rows] = space.one('memdb.jobs', 'q', state, after, most, 1);
    jobs.push(
      ...rows.map(([id, key, attempts, firstDueMs, timeMs, data, error]: Plain) => ({
        id,
        key,
        attempts,
        firstDueMs,
        timeMs,
        data: JSON.parse(data),
        error,
      })),
    );
    after = next;
  }
  return jobs;
}

for (const seed of [1, 2, 3])
  test(`no job is lost or reordered under random takes, failures, lapses, cancellations and failed commits (${seed})`, (t) => {
    const [space, random] = [new SpaceRounds(), new SimRandom(seed)];
    /** The jobs that must exist, in the order of their commits, by their data. */
    const open = new Map<string, { key: string; attempts: number; isCancelled?: true }>();
    const leases = new Map<string, ReturnType<typeof take>[number]>();
    const stale: Words[] = [];
    let [made, failed, finished] = [0, 0, 0];
    const end = (data: string) => {
      stale.push(leases.get(data)?.lease as Words);
      leases.delete(data);
    };
    const failAttempt = (data: string) => {
      const { attempts = 0, isCancelled } = open.get(data) ?? {};
      end(data);
      if (isCancelled || attempts === 3) open.delete(data);
      failed += Number(!isCancelled && attempts === 3);
    };
    const cancel = (key: string) => {
      for (const [data, job] of open)
        if (job.key === key && leases.has(data)) job.isCancelled = true;
        else if (job.key === key) open.delete(data);
    };
    for (let step = 0; step < 1500; step++) {
      const choice = random.below(100);
      const key = random.pick(['', '', 'a', 'ab', 'b']);
      const running = random.pick([...leases.values()]);
      if (choice < 35) {
        const [data, ifWaiting] = [
          `${++made}`.padEnd(random.pick([1, 400]), '.'),
          random.pick(['append', 'append', 'append', 'replace', 'skip']),
        ];
        const fails = random.chance(0.1);
        const reply = space.one(
          ...commit(enqueue(data, key, ifWaiting, random.pick([0, 0, 300])), ['memdb.add', 'n', 0, Number(fails), 1]),
        );
        const isSkipped =
          key && ifWaiting === 'skip' && [...open].some(([other, job]) => job.key === key && !leases.has(other));
        if (!fails && key && ifWaiting === 'replace') cancel(key);
        if (!fails && !isSkipped) open.set(data, { key, attempts: 0 });
        t.is(reply.startsWith('OK'), !fails);
      } else if (choice < 37 && key) {
        space.one('memdb.cancel', 'q', key);
        cancel(key);
      } else if (choice < 60) {
        const lapsed = listed(space, 'running').filter(({ timeMs }) => timeMs <= space.nowMs);
        const jobs = take(space, 1 + random.below(4), { perSpace: 6 });
        for (const { data } of lapsed) failAttempt(data);
        for (const job of jobs) {
          const known = open.get(job.data) as { attempts: number };
          t.is(job.attempt, ++known.attempts);
          if (job.key) t.is([...open].find(([, { key }]) => key === job.key)?.[0], job.data);
          leases.set(job.data, job);
        }
        t.true(leases.size <= 6);
      } else if (choice < 68) space.nowMs += 200;
      else if (choice < 72 && stale.length !== 0)
        t.regex(space.one(...commit(['memdb.finish', 'q', ...random.pick(stale)])), /^LEASE/);
      else if (running === undefined) continue;
      else if (choice < 76) t.deepEqual(space.one('memdb.renew', 'q', 1000, ...running.lease), []);
      else if (choice < 79) {
        space.one('memdb.release', 'q', 0, ...running.lease);
        const job = open.get(running.data) as { attempts: number; isCancelled?: true };
        job.attempts--;
        if (job.isCancelled) open.delete(running.data);
        end(running.data);
      } else if (choice < 88) {
        space.one('memdb.fail', 'q', 3, 100, 'no', ...running.lease);
        failAttempt(running.data);
      } else {
        t.deepEqual(space.one('memdb.done', 'q', ...running.lease), []);
        open.delete(running.data);
        end(running.data);
        finished++;
      }
      t.deepEqual(countsOf(space), [open.size - leases.size, leases.size, failed, 0]);
      if (step % 25 === 0)
        t.deepEqual(dataOf([...listed(space, 'waiting'), ...listed(space, 'running')]).sort(), [...open.keys()].sort());
    }
    t.true(failed > 3 && finished > 50, `${failed} ${finished}`);
    space.one('del', 'n');
    for (; countsOf(space)[0] + countsOf(space)[1] !== 0; space.nowMs += 5000)
      for (const { lease } of take(space)) space.one('memdb.done', 'q', ...lease);
    space.one('memdb.discard', 'q', 'failed', ...listed(space, 'failed').map(({ id }) => id));
    t.is(space.root, undefined);
  });

test('a job counts the same bytes in every state, keeps its space alive, and ends with it', (t) => {
  const space = new SpaceRounds();
  space.one(...commit(['set', 'k', 'v', 'px', 10], enqueue('x'.repeat(1000), 'key')));
  space.nowMs += 10;
  const size = space.one('memdb.size');
  t.deepEqual([size[0], size[1] > 1000, ...size.slice(2)], [0, true, 0, 1, 0]);
  const pages = space.bodies.size;
  const [job] = take(space);
  t.deepEqual(space.one('memdb.size'), size);
  t.is(space.one('memdb.fail', 'q', 1, 100, 'e'.repeat(200), ...job.lease), 0);
  t.deepEqual(space.one('memdb.size'), size);
  t.is(space.bodies.size, pages, 'its data keeps its page');
  t.like(listed(space, 'failed'), [{ id: job.id, attempts: 1, error: 'e'.repeat(200) }]);
  t.is(space.one('memdb.retry', 'q', job.id), 1);
  t.like(take(space), [{ id: job.id, attempt: 1, firstDueMs: job.firstDueMs }]);
  t.deepEqual([space.one('memdb.drop'), space.root], [1, undefined]);
});

test('a commit that fails leaves no job, although other writes of its round are stored', (t) => {
  const space = new SpaceRounds();
  const failing = commit(enqueue('taken back'), ['memdb.add', 'n', 0, 1, 1]);
  const replies = space.run(commit(enqueue('before')), failing, commit(enqueue('after')));
  t.deepEqual(
    replies.map((reply) => reply.startsWith('OK')),
    [true, false, true],
  );
  t.deepEqual(countsOf(space), [2, 0, 0, 0]);
  t.deepEqual(dataOf(take(space)), ['before', 'after']);
});

test('jobs leave no change and break no guard', (t) => {
  const space = new SpaceRounds();
  space.one('set', 'k', 'v');
  const [[token], guard] = space.run(['memdb.changes', '', '', 10, 1], ['memdb.guard']);
  space.one(...enqueue('1'));
  space.one('memdb.done', 'q', ...take(space)[0].lease);
  t.deepEqual(space.run(['memdb.unchanged', ...guard], ['memdb.changes', '', token, 10, 1])[0].slice(4), [[], [], 0]);
});

test('ids differ between spaces at the same version', (t) => {
  t.not(new SpaceRounds('a').one(...enqueue('1')), new SpaceRounds('b').one(...enqueue('1')));
});

test('held jobs pause no other, can be cancelled, and go on in the order of their key', (t) => {
  const space = new SpaceRounds();
  const load = (id: string, key: string) => [
    'memdb.load',
    'q',
    'held',
    id.repeat(16),
    key,
    2,
    500,
    700,
    `"${id}"`,
    'earlier',
  ];
  space.one(...commit(load('c', 'k'), load('a', 'k'), load('b', 'gone'), enqueue('new', 'k')));
  const [fresh, ...others] = take(space);
  t.deepEqual([fresh.data, others, space.one('memdb.cancel', 'q', 'gone')], ['new', [], 1]);
  space.one('memdb.done', 'q', ...fresh.lease);
  t.is(space.one('memdb.resume', 'q'), 2);
  const [first, ...behind] = take(space);
  t.like([first, behind.length], [{ id: 'c'.repeat(16), attempt: 3, firstDueMs: 500 }, 0]);
  space.one('memdb.done', 'q', ...first.lease);
  t.deepEqual(dataOf(take(space)), ['a']);
});

test('a job is loaded once in whatever state it is by then, and the root has the age of the oldest that is stopped', (t) => {
  const space = new SpaceRounds();
  const load = (id: string, state: string, dueMs: number) =>
    space.one('memdb.load', 'q', state, id.repeat(16), '', 0, dueMs, dueMs, `"${id}"`, '');
  const loadAll = () => [load('a', 'held', 700), load('b', 'held', 500), load('c', 'failed', 600)];
  const oldest = () => space.collection?.jobs?.queues[0].stoppedDueMs;
  loadAll();
  loadAll();
  t.deepEqual([countsOf(space), oldest(), listed(space, 'held')[0].error], [[0, 0, 1, 2], 500, null]);
  space.one('memdb.resume', 'q');
  take(space, 1);
  loadAll();
  t.deepEqual([countsOf(space), oldest()], [[1, 1, 1, 0], 600]);
  space.one('memdb.retry', 'q', 'c'.repeat(16));
  t.is(oldest(), 0);
});

test('a space takes one receipt for a job, refuses the job after seven days, and forgets it only later', (t) => {
  const space = new SpaceRounds();
  const job = ['i'.repeat(16), space.nowMs];
  const pay = () => space.one(...commit(['memdb.keep', ...job, 'true'], ['memdb.add', 'credit', 10, 0, 99]));
  t.deepEqual([space.one('memdb.receipt', ...job), pay(), space.one('memdb.receipt', ...job)], [null, 'OK 10', 'true']);
  t.regex(pay(), /^RECEIPT/);
  t.deepEqual(space.one('keys', '*'), ['credit']);
  space.one('del', 'credit');
  const dueMs = space.collection?.fieldTimes?.firstMs as number;
  t.true(dueMs >= space.nowMs + ONCE_MS + 3_600_000);
  space.nowMs += ONCE_MS;
  t.regex(space.one('memdb.receipt', 'j'.repeat(16), job[1]), /^TOOLATE/);
  for (const [nowMs, exists] of [
    [dueMs - 1, true],
    [dueMs, false],
  ] as const) {
    space.nowMs = nowMs;
    const open = space.open();
    open.removeExpired(10);
    t.is(open.exists, exists);
  }
});

test('what is beyond a limit is refused', (t) => {
  const space = new SpaceRounds();
  t.regex(space.one(...enqueue('x'.repeat(JOB_LIMITS.dataBytes + 1))), /^TOOLARGE The data/);
  t.regex(space.one(...enqueue('x', 'k'.repeat(257))), /^TOOLARGE The key/);
  t.regex(space.one('memdb.enqueue', 'q', 'text', 'px', 0, '', 'append'), /^ERR the data of a job is JSON/);
  const into = (queue: string) => space.one('memdb.enqueue', queue, '1', 'px', 0, '', 'append');
  t.regex(into('q'.repeat(201)), /^TOOLARGE The name/);
  for (let at = 0; at < 32; at++) t.is(into(`q${at}`).length, 16);
  t.regex(into('further'), /32 queues/);
  t.is(into('q7').length, 16);
  t.regex(Object.assign(new SpaceRounds(), { format: 9 }).one(...enqueue('1')), /^FORMAT/);
});

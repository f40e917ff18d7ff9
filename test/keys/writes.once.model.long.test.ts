import test from 'ava';
import { explore } from '../harness/models/explore.js';
import { ONCE_RULES, OnceModel } from '../harness/models/once-model.js';
import { seededRandom } from '../harness/support/seed.js';

for (const nodeOfY of [1, 2])
  test(`a plain key is linearizable in every schedule of two coordinators, if node ${nodeOfY} is the second and node 2 restarts`, (t) => {
    const { broken, trace } = explore(new OnceModel(ONCE_RULES, { replicas: 3, nodeOfY, restarts: true }));
    t.is(broken, undefined, trace.join('; '));
  });

for (const replicas of [3, 5])
  test(`a plain key on ${replicas} replicas is linearizable in random schedules with repeats, rounds and a restart`, (t) => {
    const random = seededRandom(`once ${replicas}`);
    let reads = 0;
    for (let schedule = 0; schedule < 1500; schedule++) {
      const terms = { replicas, nodeOfY: schedule % 3, repeats: random.chance(0.5), promises: random.chance(0.3) };
      const model = new OnceModel(ONCE_RULES, { ...terms, restarts: true });
      const trace: string[] = [];
      for (let [state] = model.first; trace.length < 40;) {
        const steps: [number, string][] = [];
        model.next(state, (to, what, first) => steps.push([to, what.replace('%', `${first}`)]));
        if (steps.length === 0) break;
        const [to, what] = random.pick(steps);
        state = to;
        trace.push(what);
        if (what.startsWith('the read returns')) reads++;
        if (model.broken(state) !== undefined) return t.fail(trace.join('; '));
      }
    }
    return t.true(reads > 1500);
  });

import test from 'ava';
import { clientOn, failureOf, pass, withClient } from './support/client-stage.js';

test('the candidates of an election lead in turn, and an observer hears of each, and of none', (t) =>
  withClient({}, async (db, cluster) => {
    const [one, other, observer] = await Promise.all(
      ['one', 'other', 'observer'].map((name) => clientOn(cluster, name)),
    );
    const [first, second, third] = [one, other, db].map((client) => client.election('e', { leaseMs: 1000 }));
    const heard = Array.fromAsync(observer.election('e').observe());
    t.is(await third.leader(), undefined);
    await pass(cluster, 50);
    const term = await first.campaign('Ädä/"1"');
    const next = second.campaign('second');
    const withdrawn = failureOf(third.campaign('third'));
    await pass(cluster, 3000);
    t.is(await third.leader(), 'Ädä/"1"');
    t.regex(await failureOf(first.campaign('again')), /campaigns or leads already/);
    await third.resign();
    t.regex(await withdrawn, /^aborted/);
    await first.resign();
    t.true(term.signal.aborted);
    t.true((await next).token > term.token);
    t.is(await first.leader(), 'second');
    cluster.world.crash('other');
    await pass(cluster, 1500);
    t.is(await third.leader(), undefined, 'a dead leader is none');
    await first.campaign('back');
    await pass(cluster, 50);
    await observer.close();
    t.deepEqual(await heard, [undefined, 'Ädä/"1"', 'second', undefined, 'back']);
  }));

test('an observer of an election ends with its loop or its signal, and scans no keys after a gap', (t) =>
  withClient({}, async (db, cluster) => {
    const election = (await clientOn(cluster, 'other')).election('e');
    cluster.crash('n3');
    const stopper = new AbortController();
    const [leaders, left] = [db.election('e').observe({ signal: stopper.signal }), db.election('e').observe()];
    t.deepEqual(await Promise.all([leaders.next(), left.next()]), Array(2).fill({ done: false, value: undefined }));
    const pending = left.next();
    await left.return?.();
    t.true((await pending).done);
    await pass(cluster, 100);
    cluster.start(['n3']);
    await pass(cluster, 5000);
    await election.campaign('me');
    t.is((await leaders.next()).value, 'me');
    const total = (name: string): number =>
      cluster.names.reduce((sum, node) => sum + (cluster.ports(node).telemetry.metric(name) ?? 0), 0);
    t.deepEqual([total('watch_gaps_total'), total('scan_pages_total')], [1, 0]);
    stopper.abort();
    t.regex(await failureOf(leaders.next()), /^aborted/);
    t.regex(await failureOf(db.election('f').campaign(7 as never)), /value is text/);
  }));

import test from 'ava';
import { MEMBERS_MAX } from '../../src/cluster/gossip/limits.js';
import type { SwimAction, SwimMessage } from '../../src/cluster/gossip/message.js';
import { Swim } from '../../src/cluster/gossip/swim.js';
import type { LivenessClaim, Member } from '../../src/cluster/links/member.js';
import {
  CONTACT_DEAD_INTERVAL_MS,
  FORGET_DEAD_AFTER_MS,
  INDIRECT_PROBE_TIMEOUT_MS,
  ROUND_MS,
  TICK_MS,
} from '../../src/cluster/links/timing.js';
import { startOf } from '../harness/simulator/world/gossip-world.js';
import { SimRandom } from '../harness/simulator/world/sim-random.js';

const ALIVE = startOf('n2', 1, 0);

function said(member: Member, claim: Partial<LivenessClaim>): Member {
  return { ...member, claim: { ...member.claim, ...claim } };
}

/** One `Swim` instance with some known members. It receives only the messages that the test sends. */
class LoneNode {
  readonly swim: Swim;
  readonly sent: { readonly to: string; readonly message: SwimMessage }[] = [];
  readonly actions: SwimAction[] = [];
  nowMs = 0;

  constructor(others: readonly string[], kept: readonly string[] = []) {
    this.swim = new Swim({
      self: startOf('n1', 2, 0),
      random: new SimRandom(1),
      isKept: (uuid) => kept.includes(uuid),
    });
    this.swim.merge(others.map((name) => startOf(name, 1, 0)));
    this.swim.takeActions();
  }

  /** Advances time; the members in `answering` answer pings at once. */
  run(forMs: number, answering: readonly string[] = []): void {
    const endMs = this.nowMs + forMs;
    while (this.nowMs < endMs) {
      this.nowMs += TICK_MS;
      this.swim.tick(this.nowMs, this.nowMs);
      this.take();
      for (const { to, message } of this.sent.slice(-8)) {
        if (message.kind !== 'ping' || !answering.includes(to)) continue;
        this.swim.receive(to, { kind: 'ack', sequence: message.sequence, members: [] });
      }
      this.take();
    }
  }

  take(): void {
    for (const action of this.swim.takeActions()) {
      this.actions.push(action);
      if (action.kind === 'send') this.sent.push(action);
    }
  }

  held(uuid: string): LivenessClaim | undefined {
    return this.swim.others.get(uuid)?.claim;
  }
}

test('a node reported as suspect or dead refutes with a higher incarnation, in its reply and by rumor', (t) => {
  for (const state of ['suspect', 'dead', 'left'] as const) {
    const { swim } = new LoneNode(['n2']);
    swim.receive('n2', { kind: 'ping', sequence: 7, members: [said(swim.self, { incarnation: 4, state, by: 'n3' })] });
    t.like(swim.self.claim, { incarnation: 5, state: 'alive', by: '' });
    t.is(swim.counts.refutations, 1);
    const [answer] = swim.takeActions();
    t.is(answer.kind === 'send' ? answer.message.members[0].claim.incarnation : 0, 5);
  }
});

test('a node does not refute suspicions about its earlier incarnation, or from before its restart', (t) => {
  const { swim } = new LoneNode(['n2']);
  swim.merge([said(swim.self, { incarnation: 0, state: 'suspect', by: 'n3' })]);
  swim.merge([said(swim.self, { incarnation: 0, state: 'dead', by: 'n3' })]);
  swim.merge([said(startOf('n1', 1, 0), { incarnation: 9, state: 'dead', by: 'n3' })]);
  t.like(swim.self.claim, { incarnation: 1, state: 'alive' });
  t.is(swim.counts.refutations, 1);
});

test('a node that hears of a newer process with its own identity reports that it is superseded', (t) => {
  for (const later of [startOf('n1', 3, 0), { ...startOf('n1', 2, 0), bootNonce: 'ffffffffffffffff' }]) {
    const { swim } = new LoneNode(['n2']);
    swim.merge([said(later, { state: 'suspect', by: 'n3' })]);
    t.deepEqual(
      swim.takeActions().map(({ kind }) => kind),
      ['superseded'],
    );
    t.is(swim.self.generation, 2);
    t.is(swim.self.claim.incarnation, 0);
  }
});

test('a silent member is suspected after a round, and declared dead after the suspicion timeout', (t) => {
  const alone = new LoneNode(['n2']);
  alone.run(2 * ROUND_MS + TICK_MS);
  t.is(alone.held('n2')?.state, 'suspect');
  t.is(alone.held('n2')?.by, 'n1');
  alone.run(3 * ROUND_MS);
  t.is(alone.held('n2')?.state, 'suspect');
  alone.run(40 * ROUND_MS);
  t.is(alone.held('n2')?.state, 'dead');
  t.is(alone.swim.counts.deaths, 1);
});

test('members that answer probes or send other traffic are never suspected', (t) => {
  const alone = new LoneNode(['n2', 'n3', 'n4']);
  alone.run(60 * ROUND_MS, ['n2', 'n3', 'n4']);
  t.is(alone.swim.counts.probesFailed, 0);
  for (let round = 0; round < 120; round++) {
    alone.run(ROUND_MS / 2);
    for (const uuid of alone.swim.probing) alone.swim.heard(uuid);
  }
  t.is(alone.swim.counts.probesFailed, 0);
});

test('a silent member is probed indirectly first, and one successful indirect probe prevents its suspicion', (t) => {
  const alone = new LoneNode(['n2', 'n3', 'n4']);
  const answering = ['n3', 'n4'];
  let asked = 0;
  for (let tick = 0; tick < 300; tick++) {
    alone.run(TICK_MS, answering);
    for (const { to, message } of alone.sent.splice(0)) {
      if (message.kind !== 'relay') continue;
      asked++;
      t.is(message.target, 'n2');
      t.true(answering.includes(to));
      // The relay may not know the target, so the request carries the target's entry.
      t.true(message.members.some(({ uuid }) => uuid === 'n2'));
      alone.swim.receive(to, { kind: 'relayed', sequence: message.sequence, reached: true, members: [] });
    }
  }
  t.true(asked >= 20);
  t.is(alone.held('n2')?.state, 'alive');
});

test('unanswered indirect-probe requests worsen the local health score, and negative answers do not', (t) => {
  for (const isAnswering of [true, false]) {
    const alone = new LoneNode(['n2', 'n3', 'n4', 'n5']);
    for (let tick = 0; tick < 40; tick++) {
      alone.run(TICK_MS, ['n3', 'n4', 'n5']);
      for (const { to, message } of alone.sent.splice(0)) {
        if (message.kind !== 'relay' || !isAnswering) continue;
        alone.swim.receive(to, { kind: 'relayed', sequence: message.sequence, reached: false, members: [] });
      }
    }
    t.true(alone.swim.counts.suspicions > 0);
    t.is(alone.swim.health.score > 0, !isAnswering);
  }
});

test('a member that is asked for an indirect probe reports in time whether it reached the target', (t) => {
  const alone = new LoneNode(['n2', 'n3']);
  alone.swim.receive('n2', { kind: 'relay', sequence: 9, target: 'n3', members: [] });
  alone.take();
  const ping = alone.sent.at(-1);
  t.is(ping?.to, 'n3');
  t.is(ping?.message.kind, 'ping');
  alone.swim.receive('n3', {
    kind: 'ack',
    sequence: ping?.message.kind === 'ping' ? ping.message.sequence : 0,
    members: [],
  });
  alone.take();
  t.like(alone.sent.at(-1), { to: 'n2', message: { kind: 'relayed', sequence: 9, reached: true } });
  alone.swim.receive('n2', { kind: 'relay', sequence: 10, target: 'n3', members: [] });
  alone.run(INDIRECT_PROBE_TIMEOUT_MS + TICK_MS);
  const refusal = alone.sent.find(({ message }) => message.kind === 'relayed' && message.sequence === 10);
  t.like(refusal, { to: 'n2', message: { kind: 'relayed', reached: false } });
});

test('a ping to a suspected member includes the suspicion, so that the member can refute it', (t) => {
  const alone = new LoneNode(['n2', 'n3']);
  alone.swim.merge([said(ALIVE, { state: 'suspect', by: 'n3' })]);
  alone.sent.length = 0;
  alone.run(3 * ROUND_MS, ['n3']);
  const pings = alone.sent.filter(({ to, message }) => to === 'n2' && message.kind === 'ping');
  t.true(pings.length > 0);
  for (const { message } of pings) {
    t.is(message.members[0].uuid, 'n1');
    t.like(message.members[1], { uuid: 'n2', claim: { state: 'suspect', by: 'n3' } });
  }
});

test('the suspicion timeout shrinks with each independent accuser, and a repeated accuser counts once', (t) => {
  const others = Array.from({ length: 20 }, (_, index) => `n${index + 3}`);
  const deathAfterMs = (accusers: readonly string[]): number => {
    // A tick sets the node's time.
    const alone = new LoneNode(['n2', ...others]);
    alone.run(TICK_MS);
    for (const by of accusers) alone.swim.merge([said(ALIVE, { state: 'suspect', by })]);
    const startMs = alone.nowMs;
    // This node's probes accuse no member here: all accusations of n2 are received ones.
    while (alone.held('n2')?.state === 'suspect' && alone.nowMs < 120_000) {
      alone.run(TICK_MS, others);
      for (const uuid of alone.swim.probing) if (uuid === 'n2') alone.swim.onConnectionLost('n3');
    }
    return alone.nowMs - startMs;
  };
  const [one, again, four] = [['n3'], ['n3', 'n3', 'n3'], ['n3', 'n4', 'n5', 'n6']].map(deathAfterMs);
  t.true(four < 8000, `${four}`);
  t.true(one > 1.5 * four, `${one}`);
  t.true(Math.abs(again - one) <= ROUND_MS, `${again} ${one}`);
});

test('time in which a node was paused does not count towards its suspicion timeouts', (t) => {
  const alone = new LoneNode(['n2', 'n3']);
  alone.run(TICK_MS);
  alone.swim.merge([said(ALIVE, { state: 'suspect', by: 'n3' })]);
  // An hour passes in one turn of the event loop.
  alone.nowMs += 3_600_000;
  alone.run(TICK_MS);
  t.is(alone.held('n2')?.state, 'suspect');
  t.true(alone.swim.health.score > 0);
  t.is(alone.swim.counts.probesFailed, 0);
});

test('a member believed alive becomes only suspect when a full state exchange reports it as dead', (t) => {
  const alone = new LoneNode(['n2', 'n3']);
  alone.swim.receive('n3', { kind: 'exchanged', members: [said(ALIVE, { state: 'dead', by: 'n9' })] });
  t.like(alone.held('n2'), { state: 'suspect', by: 'n9' });
  // A new node accepts the report for members that it does not know.
  const newcomer = new LoneNode([]);
  newcomer.swim.receive('n3', { kind: 'exchanged', members: [said(ALIVE, { state: 'dead', by: 'n9', sinceMs: 5 })] });
  t.like(newcomer.held('n2'), { state: 'dead', by: 'n9', sinceMs: 5 });
});

test('a leaving node announces it, and is neither probed nor suspected', (t) => {
  const leaving = new LoneNode(['n2']);
  leaving.swim.leave();
  t.is(leaving.swim.entriesFor('n2')[0].claim.state, 'left');
  const alone = new LoneNode(['n2']);
  alone.swim.merge([said(ALIVE, { state: 'left' })]);
  alone.run(60 * ROUND_MS);
  t.is(alone.sent.length, 0);
  t.is(alone.held('n2')?.state, 'left');
  alone.swim.merge([startOf('n2', 2, 0)]);
  t.is(alone.held('n2')?.state, 'alive');
});

test('a dead member is contacted now and then, since it may live behind a partition', (t) => {
  const alone = new LoneNode(['n2']);
  alone.run(50 * ROUND_MS);
  t.is(alone.held('n2')?.state, 'dead');
  alone.sent.length = 0;
  alone.run(CONTACT_DEAD_INTERVAL_MS);
  t.deepEqual(
    alone.sent.map(({ to, message }) => [to, message.kind]),
    [['n2', 'exchange']],
  );
});

test('dead nodes are forgotten after a day and not learned again, except for members of the topology', (t) => {
  const alone = new LoneNode(['n2', 'n3', 'n4'], ['n3']);
  const dead = { state: 'dead', by: 'n9', sinceMs: 0 } as const;
  alone.swim.merge(['n2', 'n3'].map((name) => said(startOf(name, 1, 0), dead)));
  alone.swim.tick(0, FORGET_DEAD_AFTER_MS);
  alone.run(100 * ROUND_MS, ['n4']);
  t.true(alone.swim.others.has('n2'));
  alone.nowMs += FORGET_DEAD_AFTER_MS;
  alone.run(100 * ROUND_MS, ['n4']);
  t.deepEqual([...alone.swim.others.keys()], ['n3', 'n4']);
  alone.swim.merge([said(ALIVE, dead)]);
  t.false(alone.swim.others.has('n2'));
});

test('a full member table evicts the node that has been gone longest, and never a live one', (t) => {
  const alone = new LoneNode([]);
  const named = (index: number): Member => startOf(`m${index}`, 1, 0);
  alone.swim.merge(Array.from({ length: MEMBERS_MAX }, (_, index) => named(index)));
  alone.swim.merge([named(MEMBERS_MAX)]);
  t.is(alone.swim.others.size, MEMBERS_MAX);
  t.false(alone.swim.others.has(`m${MEMBERS_MAX}`));
  alone.swim.merge([
    said(named(5), { state: 'left', sinceMs: 5 }),
    said(named(4), { state: 'dead', sinceMs: 9, by: 'm1' }),
  ]);
  alone.swim.merge([named(MEMBERS_MAX)]);
  t.is(alone.swim.others.size, MEMBERS_MAX);
  t.false(alone.swim.others.has('m5'));
});

test('an update of node details is gossiped as a rumor if requested, or else sent with its next message', (t) => {
  const { swim } = new LoneNode(['n2']);
  const { profile } = swim.self;
  swim.updateProfile({ ...profile, epoch: 3 }, true);
  swim.updateProfile({ ...profile, epoch: 3, load: 50 }, false);
  const news = swim.entriesFor('n2');
  t.like(news[0].profile, { version: 2, epoch: 3, load: 50 });
  t.true(news.slice(1).some(({ uuid, profile }) => uuid === 'n1' && profile.version === 1));
});

test('a node passes a rumor on several times, more often in a larger cluster, and then no more', (t) => {
  const timesToldAmong = (members: number): number => {
    const { swim } = new LoneNode(Array.from({ length: members - 1 }, (_, index) => `n${index + 2}`));
    swim.merge([startOf('n2', 2, 0)]);
    const told = Array.from({ length: 100 }, () => swim.entriesFor('n3')).flat();
    return told.filter(({ uuid, generation }) => uuid === 'n2' && generation === 2).length;
  };
  t.deepEqual([timesToldAmong(3), timesToldAmong(15)], [6, 12]);
});

test('a new node learns of all members from one exchange with its contact', (t) => {
  const contact = new LoneNode(['n2', 'n3']);
  contact.swim.receive('n4', { kind: 'exchange', members: [startOf('n4', 1, 0)] });
  contact.take();
  t.deepEqual(
    contact.sent.map(({ to, message }) => [to, message.kind, message.members.map(({ uuid }) => uuid).sort()]),
    [['n4', 'exchanged', ['n1', 'n2', 'n3', 'n4']]],
  );
});

import { LOG_NAMES_HEAD_BYTES, viewOf } from '@memdb/protocol';
import test from 'ava';
import { MemberLogs } from '../../src/watch/member-logs.js';

const MEMBERS = [2, 3, 4];
const EMPTY_PAGE = new Uint8Array(LOG_NAMES_HEAD_BYTES);

function logsOfPeers() {
  const asked = new Map();
  const turn = { nowMs: 0 };
  const links: { number: number; isUp: boolean }[] = [];
  for (const number of MEMBERS) {
    const ask = (...parameters: unknown[]) => asked.set(number, parameters.at(-1)).size > 0;
    const link = { number, isUp: true, heardMs: 0, requests: { ask } };
    links[number] = link;
  }
  const logs = new MemberLogs({
    self: 1,
    sets: { epoch: 1 },
    timers: { start: () => ({}), stop: () => {} },
    turn,
    links,
    health: { isStalled: () => false },
    reachable: () => true,
  } as never);
  const answer = (member: number) =>
    asked.get(member)({ epoch: 1, bytes: EMPTY_PAGE, view: viewOf(EMPTY_PAGE), start: 0, end: EMPTY_PAGE.length });
  /** Whether a step has ended once these members have answered. */
  const endsWith = (...members: number[]) => {
    let isOver = false;
    logs.pages({ namespace: 0, prefixes: [], members: MEMBERS, after: [0, 0, 0] }, () => {
      isOver = true;
    });
    members.forEach(answer);
    return isOver;
  };
  return { logs, links, turn, answer, endsWith };
}

test('a step waits for every member, but not for one that has just returned', (t) => {
  const { logs, links, turn, answer, endsWith } = logsOfPeers();
  links[4].isUp = false;
  t.true(endsWith(2, 3));
  links[4].isUp = true;
  t.true(endsWith(2, 3));
  answer(4);
  t.true(endsWith(2, 3));
  t.is(logs.lastEndOf(4), 0, 'a new watch can begin meanwhile');
  answer(4);
  turn.nowMs = 2000;
  t.false(endsWith(2, 3));
});

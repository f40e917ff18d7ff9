import test from 'ava';
import { findCommand } from '../../../src/redis/commands/table.js';
import { SERIAL_COMMANDS } from '../../../src/redis/fast-path/serial-command.js';
import { RealNode } from '../../harness/support/real-node.js';
import { connectionAt } from '../support/connection.js';

const FORMS: Record<string, string[]> = {
  set: ['v NX', 'v XX EX 500', 'v PX 500000 NX'],
  incr: [''],
  decr: [''],
  incrby: ['7'],
  decrby: ['7'],
  expire: ['500'],
  pexpire: ['500000'],
  setnx: ['v'],
  getex: ['EX 500'],
};
const STATES = [
  'DEL k',
  'SET k 5',
  'SET k 5 EX 900',
  'SET k text',
  'SET k 9223372036854775807',
  'SET k -9223372036854775808',
  'RPUSH k a',
];

test('each command of the fast path does what its row in the table does', async (t) => {
  const node = await RealNode.start({});
  t.teardown(() => node.stop());
  const client = await connectionAt(t, node);
  const outcome = async (state: string, ...commands: (string | string[])[]) => {
    const [reply, value, seconds] = (await client.pipeline('DEL k', state, ...commands, 'GET k', 'TTL k'))
      .slice(-3)
      .flat();
    return [reply, value, Math.ceil(Number(seconds) / 100)];
  };
  for (const { name } of SERIAL_COMMANDS) {
    t.like(findCommand(name), { isWrite: true, hasOneKey: true });
    for (const words of FORMS[name].map((form) => `${name} k ${form}`.trim().split(' ')))
      for (const state of STATES)
        t.deepEqual(await outcome(state, words), await outcome(state, 'MULTI', words, 'EXEC'), `${state}; ${words}`);
  }
});

import test from 'ava';
import type { KeyContent } from '../../src/model/apply-change.js';
import type { KeyCommand } from '../../src/redis/commands/command.js';
import type { Database } from '../../src/redis/commands/database.js';
import { type KeyStep, KeyView } from '../../src/redis/commands/key-view.js';
import { COMMANDS } from '../../src/redis/commands/table.js';
import { type ParsedCommand, runTransaction } from '../../src/redis/commands/transaction.js';

const MiB = 2 ** 20;

function viewOf(value: string): KeyView {
  const content: KeyContent = { value: Buffer.from(value), expiresAtMs: 0, stamp: { counter: 1, node: 1 } };
  return new KeyView(content);
}

function stepOf(line: string): ParsedCommand {
  const [name, ...given] = line.split(' ');
  const words = given.map((word) => Buffer.from(word));
  return (COMMANDS.get(name) as KeyCommand).step(words, { nowMs: 1 });
}

const run = (view: KeyView, line: string): unknown => view.run(stepOf(line).plans[0].plan);
const text = (bytes: unknown): string => Buffer.from(bytes as Uint8Array).toString('latin1');
const repeated = (times: number, ...lines: string[]): string[] => Array(times).fill(lines).flat();

/** Runs transactions on one view, as a group of steps does. */
class SharedView {
  readonly view: KeyView;
  pauses = 0;

  constructor(value: string) {
    this.view = viewOf(value);
  }

  transact(lines: readonly string[]): Promise<unknown> {
    const database = {
      step: (_key: Uint8Array, step: KeyStep<unknown>) => step(this.view),
      pause: async () => void this.pauses++,
    };
    return runTransaction(database as unknown as Database, lines.map(stepOf), undefined);
  }
}

test('repeated APPEND, SETRANGE and GETRANGE in a transaction copy a long value only once', (t) => {
  const view = viewOf('x'.repeat(4 * MiB));
  for (const line of repeated(500, 'append k y', 'setrange k 1 z', 'getrange k 0 9', 'strlen k')) run(view, line);
  t.is(view.copiedBytes, 4 * MiB + 1);
  t.true(text(view.next?.value) === `xz${'x'.repeat(4 * MiB - 2)}${'y'.repeat(500)}`);
});

test('an in-place write changes neither an earlier reply nor the original value', async (t) => {
  for (const tail of ['', '.'.repeat(10_000)]) {
    const shared = new SharedView(`abc${tail}`);
    const { view } = shared;
    const replies = [run(view, 'get k')];
    run(view, 'setrange k 0 1');
    replies.push(run(view, 'get k'));
    run(view, 'setrange k 1 2');
    replies.push(...((await shared.transact(['get k'])) as unknown[]));
    run(view, 'setrange k 2 3');
    replies.push(run(view, 'getset k a'));
    run(view, 'setrange k 3 d');
    t.deepEqual(replies.map(text), [`abc${tail}`, `1bc${tail}`, `12c${tail}`, `123${tail}`]);
    t.is(text(view.next?.value), 'a\0\0d');
  }
});

test('a transaction with many commands or large copies yields to the event loop', async (t) => {
  const pausesOf = async (value: string, lines: readonly string[]): Promise<number> => {
    const shared = new SharedView(value);
    await shared.transact(lines);
    return shared.pauses;
  };
  t.is(await pausesOf('0', repeated(100, 'incr k')), 0);
  t.is(await pausesOf('0', repeated(2100, 'incr k')), 5);
  t.is(await pausesOf('x'.repeat(4 * MiB), repeated(9, 'setrange k 0 y', 'get k')), 4);
});

test('a transaction that copies too many bytes is refused, and none of its writes take effect', async (t) => {
  const shared = new SharedView('x'.repeat(8 * MiB));
  await t.throwsAsync(shared.transact(repeated(1000, 'setrange k 0 y', 'get k')), { message: /nothing was changed/ });
  t.is(shared.view.next, undefined);
});

import test from 'ava';
import { Entry, STRING_TYPE } from '../../src/collections/entry.js';
import type { CallFacts } from '../../src/collections/executor.js';
import { OneKey } from '../../src/collections/one-key.js';
import { NO_PAGES, PageReader } from '../../src/collections/page-reader.js';
import { replyBytesWithin } from '../../src/model/limits.js';
import { findCommand } from '../../src/redis/commands/table.js';
import { TransactionRunner, type TransactionRuntime } from '../../src/redis/proposer/transaction-runner.js';

const VALUE = 'x'.repeat(2 ** 20);

/** Counts the reads of its value. Each read of a string that lies in the log makes a copy. */
class CountedString extends Entry {
  reads = 0;

  override get text(): string {
    this.reads++;
    return VALUE;
  }
}

function runOnLongString(commands: readonly string[][], limits = {}) {
  const entry = new CountedString(STRING_TYPE, '', undefined, VALUE.length, 0);
  const facts = { key: 'k', database: 0, nowMs: 1, valueBytesMax: 2 ** 23, ...limits } as CallFacts;
  const runtime = { find: findCommand } as TransactionRuntime;
  const runner = new TransactionRunner(new OneKey(new PageReader(NO_PAGES), entry), facts, runtime, false);
  const replies = runner.run(commands.map(([name, ...args]) => ({ name, args })));
  return { replies, reads: entry.reads };
}

test('MGET reads no further values once its reply is too large', (t) => {
  const { replies, reads } = runOnLongString([['mget', ...Array(5000).fill('k')]]);
  t.regex(String(replies[0]), /the reply would exceed 512 MiB/);
  t.is(reads, 513);
});

test('a small node, and a client that takes one frame, have lower limits, at which the reading ends', (t) => {
  const mget = [['mget', ...Array(5000).fill('k')]];
  for (const [limits, MiB] of [
    [{ replyBytesMax: replyBytesWithin(2 ** 30) }, 96],
    [{ isOneFrame: true }, 64],
  ] as const) {
    const { replies, reads } = runOnLongString(mget, limits);
    t.regex(String(replies[0]), new RegExp(`ERR the reply would exceed ${MiB} MiB`));
    t.is(reads, MiB + 1);
  }
});

test('a transaction that only reads is refused before it has built replies that are too long', (t) => {
  const { replies, reads } = runOnLongString(Array(5000).fill(['get', 'k']), { isReadOnly: true, isOneFrame: true });
  t.is(reads, 1);
  t.regex(String(replies.at(-1)), /the reply would exceed 64 MiB/);
});

test('a transaction keeps no reply beyond its limit, and still runs and answers its further commands', (t) => {
  const { replies } = runOnLongString([...Array(5000).fill(['get', 'k']), ['set', 'k', 'short'], ['get', 'k']]);
  t.is(replies.filter((reply) => reply === VALUE).length, 511);
  t.regex(String(replies[511]), /the command was run, but its reply is left out/);
  t.is(replies.at(-1), 'short');
});

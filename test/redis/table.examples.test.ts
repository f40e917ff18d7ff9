import test from 'ava';
import { RealNode } from '../harness/support/real-node.js';
import { COMMAND_EXAMPLES, linesOf } from './support/command-examples.js';
import { type EntryPoint, httpEntryPoint, portEntryPoint } from './support/entry-points.js';

const AS_SCRIPT = 'return redis.pcall(unpack(ARGV))';

/** The ways to send the last command of an example. */
const FORMS: Readonly<Record<string, (ask: EntryPoint, words: string[], key: string) => Promise<unknown>>> = {
  alone: (ask, words) => ask(words),
  'in a script': (ask, words, key) => ask(['EVAL', AS_SCRIPT, '1', key, ...words]),
  'in a transaction': async (ask, words) => {
    await ask(['MULTI']);
    await ask(words);
    return ((await ask(['EXEC'])) as unknown[])[0];
  },
};

for (const database of [0, 16]) {
  test(`each example has its reply in database ${database}, however it is sent`, async (t) => {
    const node = await RealNode.start();
    t.teardown(() => node.stop());
    const port = await portEntryPoint(t, node);
    const http = await httpEntryPoint(t, node, Date.now, database);
    await port(['SELECT', `${database}`]);
    const ways = [
      ...Object.entries(FORMS).map(([form, send]) => [form, port, send] as const),
      ['over HTTP', http, FORMS.alone] as const,
    ];
    for (const [row, [lines, last]] of COMMAND_EXAMPLES.entries()) {
      for (const [form, ask, send] of ways) {
        const prefix = `${row} ${form}:`;
        const commands = linesOf(lines).map((words) => words.map((word) => word.replace(/^[RW](?=\d$)/, prefix)));
        const words = commands.pop() as string[];
        const keys = [...new Set(words.filter((word) => word.startsWith(prefix)))];
        if (database === 0 && keys.length > 1 && send !== FORMS.alone) continue;
        for (const earlier of commands) t.notRegex(`${await ask(earlier)}`, /^-[A-Z]/, lines);
        t.deepEqual(await send(ask, words, keys[0] ?? prefix), last, `${lines} ${form}`);
      }
    }
  });
}

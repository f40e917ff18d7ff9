import { once } from 'node:events';
import { request } from 'node:http';
import { join } from 'node:path';
import test from 'ava';
import { startDev } from './dev-process.js';
import { Program, repository, temporaryDirectory } from './memdb-process.js';

test('two example servers share their word counts and report them', async (t) => {
  const dev = await startDev(t, temporaryDirectory(t), { words: ['--nodes', '1'] });
  const example = join(repository, 'examples/words-server.ts');
  // One runs with plain Node.js, and one with tsx. The command tsx would kill a program that does not handle a signal within 60 ms.
  const servers = [{}, { NODE_OPTIONS: `--import=${import.meta.resolve('tsx')}` }].map(
    (environment) => new Program(t, example, ['--port', '0'], { directory: dev.directory, environment }),
  );
  const urls = await Promise.all(servers.map(async (one) => (await one.printed(/http:\S+/))[0]));
  const register = async (url: string, body: string): Promise<unknown> =>
    await (await fetch(`${url}/words/register`, { method: 'POST', body })).json();
  const texts = ['To be, or not to be', 'not "TO"!', ''];
  for (const [index, text] of texts.entries()) {
    const { words: count } = (await register(urls[index % 2] ?? '', JSON.stringify({ text }))) as { words: number };
    t.is(count, [6, 2, 0][index]);
  }
  const ask = async (query: string): Promise<unknown> =>
    await (await fetch(`${urls[0]}/words/occurences${query}`)).json();
  t.deepEqual(await ask('?terms=to,be,Not,question'), { to: 3, be: 2, Not: 2, question: 0 });
  t.like(await ask(''), { error: 'name the words: ?terms=be,or' });
  t.regex(JSON.stringify(await register(urls[0] ?? '', 'To be')), /send JSON with the text/);

  const address = `${urls[0]}/words/register`;
  // The 100 Continue shows that the server has begun to read.
  const aborted = request(address, { method: 'POST', headers: { 'Content-Length': 100, Expect: '100-continue' } });
  await once(aborted, 'continue');
  await once(aborted.destroy(), 'error');
  const statusOf = async (text: string): Promise<number> =>
    (await fetch(address, { method: 'POST', body: JSON.stringify({ text }) })).status;
  t.is(await statusOf(' '.repeat(2 ** 20)), 413);
  const tooLong = 'x'.repeat(5000);
  t.is(await statusOf(tooLong), 400);
  t.is(await statusOf(`question ${tooLong}`), 504);
  t.deepEqual(await ask('?terms=question'), { question: 1 });
  for (const server of servers) {
    server.signal('SIGINT');
    t.is((await server.ended).code, 0);
  }
});

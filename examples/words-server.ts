/**
 * A small web service in front of MemDB: it counts the words of all texts that it is given, in counters. Run as many
 * of it as you like; they count together.
 *
 *     npm start                                          # in one terminal
 *     node examples/words-server.ts                      # in another
 *
 *     curl http://127.0.0.1:3000/words/register -d '{"text":"To be, or not to be"}'
 *     curl 'http://127.0.0.1:3000/words/occurences?terms=be,or'           # {"be":2,"or":1}
 *
 * Options: --port N (default 3000; 0 takes any that is free), --data DIR (default .memdb).
 */
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { parseArgs } from 'node:util';
import { connect, MemDbError } from '@memdb/client';
import { explainFailures, RunningCluster } from './running-cluster.ts';

explainFailures('words-server', 'usage: words-server.ts [--port N] [--data DIR]\n');
const { values: options } = parseArgs({
  options: { port: { type: 'string', default: '3000' }, data: { type: 'string', default: '.memdb' } },
});
const db = await connect(new RunningCluster('words-server', options.data).clientUrl);

const BODY_BYTES_MAX = 1024 * 1024;

/** A request that is answered with this status. */
class Failure extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** Lower case, split at spaces and punctuation. */
function wordsOf(text: string): string[] {
  return text.toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? [];
}

async function register(request: IncomingMessage): Promise<object> {
  const words = wordsOf(readText(await bodyOf(request)));
  const counts = new Map<string, bigint>();
  for (const word of words) counts.set(word, (counts.get(word) ?? 0n) + 1n);
  const adds = await Promise.allSettled([...counts].map(([word, count]) => db.counter(`words:${word}`).add(count)));
  const errors = adds.flatMap((add) => (add.status === 'rejected' ? [add.reason as MemDbError] : []));
  const [error] = errors;
  if (error === undefined) return { words: words.length };
  if (errors.length === adds.length && errors.every(({ outcome }) => outcome === 'not-applied')) throw error;
  // The text must not be sent again just like that.
  throw new Failure(504, `some of the words may count already: ${error.message}`);
}

/** What is too long is read and dropped, so that the client gets its answer. */
async function bodyOf(request: IncomingMessage): Promise<string> {
  const pieces: Buffer[] = [];
  let bytes = 0;
  for await (const piece of request as AsyncIterable<Buffer>) {
    bytes += piece.length;
    if (bytes <= BODY_BYTES_MAX) pieces.push(piece);
  }
  if (bytes > BODY_BYTES_MAX) throw new Failure(413, `send at most ${BODY_BYTES_MAX} bytes at once`);
  return Buffer.concat(pieces).toString();
}

function readText(body: string): string {
  try {
    const { text } = JSON.parse(body);
    if (typeof text === 'string') return text;
  } catch {
    // It is no JSON.
  }
  throw new Failure(400, 'send JSON with the text, such as {"text":"To be, or not to be"}');
}

async function occurrences({ searchParams }: URL): Promise<object> {
  const terms = (searchParams.get('terms') ?? '').split(',').filter((term) => term !== '');
  if (terms.length === 0) throw new Failure(400, 'name the words: ?terms=be,or');
  const count = async (term: string): Promise<[string, number]> => {
    const value = await db.counter(`words:${term.trim().toLowerCase()}`).get();
    return [term, Number(value)];
  };
  return Object.fromEntries(await Promise.all(terms.map(count)));
}

async function answer(request: IncomingMessage): Promise<{ status: number; body: object }> {
  try {
    const url = new URL(request.url ?? '/', 'http://words');
    const route = `${request.method} ${url.pathname}`;
    if (route === 'POST /words/register') return { status: 200, body: await register(request) };
    if (route === 'GET /words/occurences') return { status: 200, body: await occurrences(url) };
    return { status: 404, body: { error: 'there are POST /words/register and GET /words/occurences?terms=' } };
  } catch (error) {
    if (error instanceof Failure) return { status: error.status, body: { error: error.message } };
    // Nothing was counted.
    if (error instanceof MemDbError) return { status: error.retryable ? 503 : 400, body: { error: error.message } };
    // An upload that broke off, for one. No request ends the server.
    return { status: 500, body: { error: String(error) } };
  }
}

const server = createServer(async (request, response) => {
  const { status, body } = await answer(request);
  response.writeHead(status, { 'Content-Type': 'application/json' }).end(`${JSON.stringify(body)}\n`);
});
server.listen(Number(options.port), '127.0.0.1', () => {
  const { port } = server.address() as AddressInfo;
  process.stdout.write(`words-server: http://127.0.0.1:${port}\n`);
});
process.on('SIGINT', async () => {
  server.close();
  server.closeAllConnections();
  await db.close();
});

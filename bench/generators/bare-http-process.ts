/** The least that an HTTP API in Node.js can do before a Valkey. Its arguments are its port and the URL of that Valkey. */
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { openLibrary } from './client-libraries.js';

const [port, url] = process.argv.slice(2);
const valkey = await openLibrary('ioredis', url);

createServer({ keepAliveTimeout: 0 }, async (request, response) => {
  const key = `${request.url}`.slice('/v1/kv/'.length);
  if (request.method === 'GET') response.end((await valkey.get(key)) ?? '');
  else {
    await valkey.set(key, await text(request));
    response.end();
  }
}).listen(Number(port), '127.0.0.1');

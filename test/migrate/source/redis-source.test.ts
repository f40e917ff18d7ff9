import { RespParser } from '@memdb/protocol';
import test from 'ava';
import { listOf, textOf } from '../../../src/migrate/replies.js';
import { Selection } from '../../../src/migrate/selection.js';
import { RedisSource, selectEach } from '../../../src/migrate/source/redis-source.js';
import type { Dial } from '../../../src/ports/dial.js';
import { sourceOptions } from '../../system/e2e/redis-source.js';

/** A server with this INFO, and a key in database 1 of 2. */
function openSource(info: string) {
  const dial: Dial = (_address, handler) => {
    const parser = new RespParser();
    let database = '0';
    const answer = ([name, word]: string[]): string => {
      if (name === 'select' && Number(word) < 2) database = word;
      const replies: Record<string, string> = {
        info: `$${info.length}\r\n${info}`,
        dbsize: `:${database}`,
        select: database === word ? '+OK' : '-ERR DB index is out of range',
      };
      return `${replies[name] ?? '-ERR unknown command'}\r\n`;
    };
    const write = (bytes: Uint8Array): void => {
      parser.push(Buffer.from(bytes));
      for (let words = parser.next(); words !== undefined; words = parser.next())
        handler.onData(Buffer.from(answer(listOf(words).map(textOf))));
    };
    return { write, destroy: () => {} };
  };
  return RedisSource.open(sourceOptions('old', { dial }));
}

test('a source whose INFO lists no database is not taken for empty', async (t) => {
  const source = await openSource('redis_version:7.0.0');
  t.is((await source.with(source.shards[0], (redis) => selectEach(redis, new Selection({})).next())).value, 1);
});

test('the address of a Sentinel is answered with that of its primary', async (t) => {
  const info = 'sentinel_masters:1\r\nmaster0:name=main,status=ok,address=10.0.0.1:6379,slaves=1';
  await t.throwsAsync(openSource(info), { message: /is a Sentinel.*redis:\/\/10.0.0.1:6379 for main/ });
});

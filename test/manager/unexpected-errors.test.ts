import { logUnexpectedErrors } from '@memdb/clustermanager/parts/events/unexpected-errors.js';
import test from 'ava';
import { TOKEN } from '../harness/support/manager-app.js';
import { managerServer, untilEnded, upgradeRequest } from '../harness/support/manager-server.js';
import { PLANTED } from '../harness/support/unexpected-errors.js';

test('an unexpected error in the manager closes its connection, and is logged and counted once', async (t) => {
  const [count, lines] = [{ value: 0 }, [] as string[]];
  const isOwn = (message: unknown) => `${message}`.includes(`${PLANTED} token`);
  t.teardown(
    logUnexpectedErrors({
      counter: () => count,
      log: (level, event, fields) => void (isOwn(fields?.message) && lines.push(`${level} ${event}`)),
    }),
  );
  const server = await managerServer(t);
  server.app.context.tokens.verify = () => {
    throw new TypeError(`${PLANTED} token`);
  };
  const answerTo = async (request: string) => {
    const socket = await server.open();
    socket.write(request);
    return untilEnded(socket);
  };
  for (const path of ['/api/v1/nodes', '/v1/kv/a'])
    t.regex(
      await answerTo(`GET ${path} HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer ${TOKEN}\r\n\r\n`),
      /^HTTP\/1.1 500/,
    );
  t.is(await answerTo(upgradeRequest()), '');
  t.deepEqual(lines, Array(3).fill('error unexpected-error'));
  t.true(count.value >= 3);
  t.is((await fetch(`${server.url}/livez`)).status, 200);
});

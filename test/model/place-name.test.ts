import type { Client } from '@memdb/client';
import test from 'ava';
import { commandsFor } from '../../src/cli/command-table.js';
import { runCli } from '../../src/cli/program.js';
import { zoneOrHostNameError } from '../../src/model/place-name.js';
import type { CliIo } from '../../src/terminal/cli-io.js';

const nodes = [{ number: 1, id: 'a1', address: 'h:1', standing: 'member', zone: 'old zone', host: 'é' }];

test('a zone or host name is accepted if it is well-formed or already used in the cluster', (t) => {
  for (const [zone, host] of [
    ['', 'h1'],
    ['eu-1.a', 'h_1'],
    ['old zone', 'é'],
  ] as const) {
    t.is(zoneOrHostNameError({ nodes }, zone, host), undefined);
  }
  for (const zone of ['a b', '\u001b[31m', 'x'.repeat(64), '-a']) {
    t.regex(zoneOrHostNameError({ nodes }, zone, 'h') ?? '', /^a zone must be empty, or 1 to 63 letters/);
  }
  for (const host of ['', 'ü', 'a b', 'h'.repeat(254)])
    t.regex(zoneOrHostNameError({ nodes }, '', host) ?? '', /^a host must be 1 to 253/);
});

test('memdb move rejects an invalid zone or host name before it requests a reconfiguration', async (t) => {
  const asked: object[] = [];
  const admin = { topology: async () => ({ nodes }), change: async (request: object) => void asked.push(request) };
  const client = { topology: { nodes }, admin, close: async () => {} } as unknown as Client;
  let errors = '';
  const io: Partial<CliIo> = {
    environment: { MEMDB_URL: `memdb://a:${'A'.repeat(43)}@h:1` },
    writeError: (text) => {
      errors += text;
    },
  };
  const words = ['move', '1', '--zone', '\u001b[31m', '--yes'];
  const code = await runCli({
    arguments: words,
    version: '1',
    io: io as CliIo,
    commandsFor,
    connect: async () => client,
  });
  t.is(code, 2);
  t.regex(errors, /a zone must be/);
  t.deepEqual(asked, []);
});

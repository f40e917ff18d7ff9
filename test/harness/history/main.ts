/** `npm run history -- --out FILE`: records and checks the calls of clients on real processes (docs/design/testing.md). */
import { readFileSync, writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { ProgramTeardown } from '../../system/e2e/teardown.js';
import { checkLines } from './check-lines.js';
import { decodeHistory, encodeHistory } from './history-line.js';
import { runHistory } from './run-history.js';

const USAGE =
  'npm run history -- --out FILE [--minutes 5] [--nodes 5] [--clients 8] [--timeout-ms 1000] [--burst 1] [--only-pauses] [--resets] [--saturate], or --check FILE';

process.exitCode = await main(process.argv.slice(2));

async function main(args: readonly string[]): Promise<number> {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean' } as const;
  const options = {
    out: text,
    check: text,
    minutes: text,
    nodes: text,
    clients: text,
    'timeout-ms': text,
    burst: text,
    'only-pauses': flag,
    resets: flag,
    saturate: flag,
  };
  const { values } = parseArgs({ args: [...args], options });
  if (values.check !== undefined) return judge(readFileSync(values.check, 'utf8'));
  const minutes = Number(values.minutes ?? 5);
  const nodes = Number(values.nodes ?? 5);
  const clients = Number(values.clients ?? 8);
  const timeoutMs = Number(values['timeout-ms'] ?? 1000);
  const burst = Number(values.burst ?? 1);
  if (values.out === undefined || !(minutes > 0) || ![timeoutMs, nodes, clients, burst].every((one) => one >= 1)) {
    console.error(USAGE);
    return 2;
  }
  const teardown = new ProgramTeardown();
  try {
    const { lines, faults, purgedKeys, uncut } = await runHistory(teardown, {
      nodes,
      clients,
      milliseconds: minutes * 60_000,
      timeoutMs,
      onlyPauses: values['only-pauses'] === true,
      resets: values.resets === true,
      burst,
      saturates: values.saturate === true,
    });
    if (uncut !== undefined) console.log(`no links are cut or reset: ${uncut}`);
    console.log(`faults: ${JSON.stringify(faults)}; keys that were purged and used again: ${purgedKeys}`);
    writeFileSync(values.out, encodeHistory(lines));
  } finally {
    await teardown.end();
  }
  return judge(readFileSync(values.out, 'utf8'));
}

function judge(text: string): number {
  const lines = decodeHistory(text);
  const broken = checkLines(lines);
  const counts = ['ok', 'not-applied', 'unknown'].map((outcome) => {
    return `${lines.filter((line) => line.outcome === outcome).length} ${outcome}`;
  });
  const keys = new Set(lines.map(({ key }) => key)).size;
  console.log(`${lines.length} operations on ${keys} keys: ${counts.join(', ')}`);
  for (const what of broken) console.log(what);
  console.log(broken.length === 0 ? 'every key is linearizable' : `${broken.length} keys are not linearizable`);
  return broken.length === 0 ? 0 : 1;
}

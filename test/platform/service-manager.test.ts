import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import test, { type ExecutionContext } from 'ava';
import { repository, temporaryDirectory } from '../system/e2e/memdb-process.js';

const MODULE = new URL('../../src/platform/service-manager.js', import.meta.url);

/** Runs a service that is live in the rounds for which `isLive` holds. Its `systemd-notify` prints what it would send. */
function startService(t: ExecutionContext, isLive: string, environment: object = {}) {
  const folder = temporaryDirectory(t);
  writeFileSync(join(folder, 'systemd-notify'), '#!/bin/sh\necho "$@" >&2\n', { mode: 0o755 });
  const program = `import { feedWatchdog } from '${MODULE}';
    let round = 0;
    feedWatchdog(() => (++round === 8 ? void process.exit(0) : ${isLive} ? undefined : 'a process is frozen'));
    setTimeout(() => {}, Number(process.env.RUN_MS));`;
  const env = { PATH: folder, NOTIFY_SOCKET: 'unused', WATCHDOG_USEC: '60000', RUN_MS: '600000', ...environment };
  return spawn(process.execPath, ['--input-type=module', '--eval', program], { env });
}

/** They end when the service and its shell have ended. */
async function messagesOf(service: ReturnType<typeof startService>): Promise<string[]> {
  const lines: string[] = [];
  createInterface(service.stderr).on('line', (line) => lines.push(line));
  await once(service, 'close');
  return lines;
}

test('the watchdog of systemd hears from a service only while that is live', async (t) => {
  t.deepEqual(await messagesOf(startService(t, 'round > 4')), Array(3).fill('WATCHDOG=1'));
});

test('a child of the service does not feed the watchdog for it', async (t) => {
  t.deepEqual(await messagesOf(startService(t, 'true', { WATCHDOG_PID: '1', RUN_MS: '200' })), []);
});

test('the units restart a frozen process but no long recovery, and repeat a backup that found no cluster', (t) => {
  const unit = (name: string): string => readFileSync(join(repository, `etc/memdb/${name}.service`), 'utf8');
  for (const name of ['memdb', 'memdb-manager'])
    for (const line of ['WatchdogSec=60', 'WatchdogSignal=SIGKILL', 'NotifyAccess=all', 'Restart=on-failure'])
      t.true(unit(name).includes(`\n${line}\n`), `${name}: ${line}`);
  t.regex(unit('memdb'), /^Type=notify$.*^TimeoutStartSec=infinity$/ms);
  t.regex(unit('memdb-backup'), /^Restart=on-failure\nRestartPreventExitStatus=1 2\nRestartSec=30$/m);
});

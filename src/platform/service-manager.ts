import { type ChildProcessByStdio, spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import type { Writable } from 'node:stream';

/** So many signs of life are sent in the time after which systemd gives up. */
const PINGS_PER_TIMEOUT = 6;
const PINGER = 'while read line; do systemd-notify WATCHDOG=1; done';

/**
 * Notifies systemd that this service is ready, under `Type=notify`. Node.js cannot send datagrams on Unix sockets,
 * so `systemd-notify` sends the message.
 */
export function notifyReady(): void {
  if (process.env.NOTIFY_SOCKET === undefined) return;
  const command = spawn('systemd-notify', ['--ready'], { stdio: 'ignore' });
  // Without the command the service is started all the same, and stays "activating" for systemd.
  command.on('error', () => {});
}

/**
 * Under `WatchdogSec`, tells systemd regularly that this service lives, unless `whyNotLive` gives a reason. Call it before
 * the data is read: it starts one shell for all messages, since each fork of a large process would stall its requests.
 */
export function feedWatchdog(
  whyNotLive: () => Promise<string | undefined> | string | undefined = () => undefined,
): void {
  const { NOTIFY_SOCKET, WATCHDOG_USEC, WATCHDOG_PID = `${process.pid}` } = process.env;
  const intervalMs = Number(WATCHDOG_USEC) / 1000 / PINGS_PER_TIMEOUT;
  if (NOTIFY_SOCKET === undefined || WATCHDOG_PID !== `${process.pid}` || !(intervalMs > 0)) return;
  let pinger = startPinger();
  const ping = async (): Promise<void> => {
    if ((await whyNotLive()) !== undefined) return;
    if (pinger?.stdin?.writable !== true) pinger = startPinger();
    pinger?.stdin?.write('\n');
  };
  setInterval(ping, intervalMs).unref();
}

/** The shell ends with its input, and so with this process. One that cannot start or is killed is replaced at the next ping. */
function startPinger(): ChildProcessByStdio<Writable | null, null, null> | undefined {
  try {
    const shell = spawn('/bin/sh', ['-c', PINGER], { stdio: ['pipe', 'ignore', 'inherit'] });
    shell.on('error', () => {}).unref();
    // There is no pipe if the descriptors have run out.
    (shell.stdin as Socket | null)?.on('error', () => {}).unref();
    return shell;
  } catch {
    return undefined;
  }
}

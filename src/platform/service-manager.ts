import { spawn } from 'node:child_process';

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

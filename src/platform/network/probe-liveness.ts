import { once } from 'node:events';
import { get as getPlain, type IncomingMessage } from 'node:http';
import { get as getEncrypted } from 'node:https';
import { text } from 'node:stream/consumers';
import type { Address } from '../../ports/transport.js';

const TIMEOUT_MS = 10_000;

/**
 * Asks `/livez` at an address on which this machine listens. Rejects with the reason unless it answers 200. Like the probes of
 * Kubernetes it sends no secret, and checks no certificate, which need not name that address.
 */
export async function probeLiveness({ host, port }: Address, isEncrypted: boolean): Promise<void> {
  const options = { host, port, path: '/livez', agent: false, signal: AbortSignal.timeout(TIMEOUT_MS) };
  const request = isEncrypted ? getEncrypted({ ...options, rejectUnauthorized: false }) : getPlain(options);
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  const body = await text(response);
  if (response.statusCode !== 200) throw new Error(`${response.statusCode} ${body.trim()}`);
}

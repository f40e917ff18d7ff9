/** Signal handling and health endpoints of `memdb server`, shared by a single node and a supervisor. */

import type { Address } from '../config/address.js';
import { logLongWaits } from '../node/start-waits.js';
import { type HealthCallbacks, HttpHealth } from '../platform/network/http-health.js';
import { SystemTimers } from '../platform/process/system-time.js';
import type { Telemetry } from '../ports/telemetry.js';
import { reportUnexpected, stackOf } from '../requests/error-boundary.js';
import { type StopCause, StopRequest } from '../terminal/stop-request.js';
import type { NodeTls } from './node-tls.js';
import { listenError } from './start-error.js';

/**
 * Installs signal handlers: the first SIGTERM or SIGINT calls `stop`, a later one `stopNow`. SIGHUP does not stop the
 * server, since it triggers a configuration reload.
 */
export function onStopSignals(stop: (cause: StopCause) => void, stopNow: () => void): StopRequest {
  const request = new StopRequest(['SIGTERM', 'SIGINT']);
  void request.requested.then(stop);
  request.onRepeatedSignal(stopNow);
  return request;
}

/**
 * Serves `/livez`, `/readyz` and `/metrics`, over HTTPS if TLS is required. If listening fails, the error suggests the
 * command-line option `flag` for choosing another address.
 */
export async function serveHealth(
  address: Address,
  health: HealthCallbacks,
  telemetry: Telemetry,
  tls: NodeTls | undefined,
  flag: string,
): Promise<HttpHealth> {
  const report = (error: unknown): void => reportUnexpected(telemetry, 'health', stackOf(error));
  const http = new HttpHealth(health, report, tls?.acceptsPlain === false ? tls.credentials : undefined);
  const wait = `waiting for ${address.host}, the host name in node.http, to resolve`;
  const stopLogging = logLongWaits(new SystemTimers(), telemetry, () => wait);
  try {
    await http.listen(address);
  } catch (error) {
    throw listenError(address, flag, error);
  } finally {
    stopLogging();
  }
  return http;
}

import { type Client, type ClientOptions, createClient, MemDbError } from '@memdb/client';
import { parseUrl } from '@memdb/protocol';
import type { ApplicationsOptions, WithUrls } from '../../../../../src/provisioning/applications.js';
import { CliError } from '../../../../../src/terminal/cli-error.js';
import { TEST_KEYS } from '../../../support/test-keys.js';
import type { SimCluster } from '../../world/sim-cluster.js';
import { SIM_PORT } from '../../world/sim-cluster.js';
import type { SimPorts } from '../../world/sim-world.js';

const seedsOf = ({ names }: SimCluster) => names.map((host) => ({ host, port: SIM_PORT }));

/** What an operator of a simulated cluster needs for `Applications`. */
export function operatorOptions(cluster: SimCluster, ports: SimPorts, timeoutMs: number): ApplicationsOptions {
  return {
    client: createClient({
      ports,
      seeds: seedsOf(cluster),
      key: TEST_KEYS.admin,
      role: 'admin',
      timeoutMs,
      connectTimeoutMs: 600_000,
    }),
    timeoutMs,
    root: () => TEST_KEYS.apps.secret,
    security: {},
    random: ports.random,
    nowMs: () => ports.clock.monotonicMs(),
    pause: (ms) => new Promise((resolve) => ports.timers.start(ms, resolve)),
  };
}

export function applicationClient(
  cluster: SimCluster,
  ports: SimPorts,
  { clientUrl }: WithUrls,
  options: Partial<ClientOptions> = {},
): Client {
  const { keyId: id, secret, keyPrefix = '' } = parseUrl(clientUrl);
  return createClient({ ports, seeds: seedsOf(cluster), key: { id, secret }, keyPrefix, ...options });
}

/** The result of a call; undefined if it is refused or fails. */
export function tried<Result>(call: Promise<Result>): Promise<Result | undefined> {
  return call.catch((error) =>
    error instanceof MemDbError || error instanceof CliError ? undefined : Promise.reject(error),
  );
}

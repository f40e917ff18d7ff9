import { type Client, createClient } from '@memdb/client';
import { Follower, type FollowerStatus } from '../../../../src/migrate/follow/follower.js';
import { Omissions } from '../../../../src/migrate/omissions.js';
import type { Selection } from '../../../../src/migrate/selection.js';
import type { Dial } from '../../../../src/ports/dial.js';
import type { ScratchFile } from '../../../../src/ports/scratch-file.js';
import type { Transport } from '../../../../src/ports/transport.js';
import { TEST_KEYS } from '../../support/test-keys.js';
import { SIM_PORT, type SimCluster } from '../world/sim-cluster.js';
import { SOURCE_PORT } from '../world/sim-primary.js';
import type { SimPorts, SimWorld } from '../world/sim-world.js';

export const FOLLOWER_HOST = 'follower';

export function clientOf(ports: SimPorts, cluster: SimCluster, timeoutMs: number): Client {
  const seeds = cluster.names.map((host) => ({ host, port: SIM_PORT }));
  return createClient({ ports, seeds, key: TEST_KEYS.client, timeoutMs }).on('error', () => {});
}

/** `memdb import --follow --mirror` on a simulated machine. */
export class FollowerProcess {
  readonly follower: Follower;
  readonly ended: Promise<FollowerStatus>;
  status: FollowerStatus | undefined;
  /** MemDB has all writes that the source had by this time of the wall clock. */
  syncedAtMs = 0;
  /** Rises while it copies a snapshot. */
  copying = 0;

  constructor(
    world: SimWorld,
    cluster: SimCluster,
    sourceHost: string,
    selection: Selection,
    onNote: (text: string) => void,
  ) {
    const ports = world.createPorts(FOLLOWER_HOST, true);
    // A short timeout lets many writes end with an unknown outcome.
    const timeoutMs = world.random.pick([300, 1000, 5000]);
    const client = clientOf(ports, cluster, timeoutMs);
    const nowMs = (): number => ports.clock.wallMs();
    this.follower = new Follower({
      ...{ client, selection, timeoutMs, nowMs, onNote, openScratchFile, timers: ports.timers },
      address: { host: sourceHost, port: SOURCE_PORT, db: 0, timeoutMs: 1500 },
      dial: dialOf(ports.transport),
      spoolMemoryBytes: world.random.pick([100, 100_000]),
      call: () => Promise.reject(new Error('the source has no libraries')),
      omissions: new Omissions((text) => onNote(`OMITTED ${text}`)),
      mirrors: true,
      triesPsync: true,
      skipsOtherTypes: false,
      onStatus: (status) => {
        this.status = status;
        this.syncedAtMs = status.lagMs === undefined ? 0 : nowMs() - status.lagMs;
        if (status.lagMs === undefined) this.copying++;
      },
    });
    this.ended = client.ready().then(() => this.follower.run());
  }
}

function dialOf(transport: Transport): Dial {
  return (address, handler) => {
    let early: Uint8Array[] | undefined = [];
    const write = (bytes: Uint8Array): void => {
      if (early?.push(bytes) === undefined) connection.write(Uint8Array.from(bytes), 0, bytes.length);
    };
    const connection = transport.connect(address, {
      onOpen: () => {
        const waiting = early ?? [];
        early = undefined;
        for (const bytes of waiting) write(bytes);
      },
      onData: (bytes, _view, start, end) => handler.onData(Buffer.from(bytes.subarray(start, end))),
      onClose: (error) => handler.onClose(error),
    });
    return { write, destroy: () => connection.destroy() };
  };
}

function openScratchFile(): ScratchFile {
  let content = Buffer.alloc(0);
  return {
    append: (bytes) => {
      content = Buffer.concat([content, bytes]);
    },
    read: (position, length) => content.subarray(position, position + length),
    close: () => {},
  };
}

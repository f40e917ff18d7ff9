import type { Client } from '@memdb/client';
import { deadlineMs } from './events.js';

/** Poll interval. Bytes that a node received since the last poll go uncounted if it is killed. */
const POLL_MS = 100;

/** What is read of a node's status. */
interface Status {
  readonly epoch: number;
  readonly generation: number;
  readonly transfer?: { readonly bytesTaken: number };
}

/** Observes one reconfiguration through an admin client, from the moment it is pending. */
export class ReconfigurationWatch {
  readonly #admin: Client;
  /** The epoch in which it was seen first. */
  readonly #epoch: number;
  /** By node and generation: the record bytes that it received for this reconfiguration. */
  readonly #bytesReceived: Map<string, number> = new Map();
  /** The size of the partitions that get new replicas. It grows under load. */
  #bytesToMove = 0;

  private constructor(admin: Client, epoch: number) {
    this.#admin = admin;
    this.#epoch = epoch;
  }

  /** Resolves as soon as a reconfiguration is pending. */
  static async begun(admin: Client): Promise<ReconfigurationWatch> {
    const deadline = Date.now() + deadlineMs;
    while (Date.now() < deadline) {
      const topology = await admin.admin.topology().catch(() => undefined);
      if (topology?.pending !== undefined) return new ReconfigurationWatch(admin, topology.epoch);
      await pause(5);
    }
    throw new Error('no change began');
  }

  /** Resolves once the cluster has so many members and nothing is pending. */
  async done(members: number): Promise<void> {
    const deadline = Date.now() + deadlineMs * 2;
    let last = 'nobody answered';
    while (Date.now() < deadline) {
      try {
        const { pending, nodes, epoch } = await this.#admin.admin.topology();
        const isSettled = pending === undefined && nodes.every(({ standing }) => standing === 'member');
        if (pending !== undefined)
          this.#bytesToMove = Number((await this.#admin.admin.preview({ kind: 'pause' })).bytes);
        await Promise.all(nodes.map(({ number }) => this.#pollNode(number)));
        if (isSettled && nodes.length === members) return;
        last = `epoch ${epoch}: ${nodes.length} nodes, ${pending === undefined ? 'nothing' : 'a change'} pending`;
      } catch (error) {
        last = error instanceof Error ? error.message : String(error);
      }
      await pause(POLL_MS);
    }
    throw new Error(`there are never ${members} members: ${last}`);
  }

  /** How much was moved, for the log of a test. */
  get summary(): string {
    const taken = [...this.#bytesReceived.values()].reduce((sum, bytes) => sum + bytes, 0);
    const ratio = (taken / this.#bytesToMove).toFixed(2);
    return `${(taken / 2 ** 20).toFixed(2)} MiB moved, ${ratio} x what was to move`;
  }

  async #pollNode(number: number): Promise<void> {
    try {
      const status = (await this.#admin.admin.status(number, { timeoutMs: 1000 })) as unknown as Status;
      // In an earlier epoch the status describes the previous reconfiguration.
      if (status.epoch < this.#epoch || status.transfer === undefined) return;
      this.#bytesReceived.set(`${number} ${status.generation}`, status.transfer.bytesTaken);
    } catch {
      // It was killed, or has left.
    }
  }
}

function pause(milliseconds: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, milliseconds));
}

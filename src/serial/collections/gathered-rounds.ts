import { isFrame } from '../../model/transaction-frames.js';
import type { SerialOperation } from '../operation.js';
import type { RoundOptions, SerialContext } from '../round-context.js';
import type { RoundDriver } from '../round-driver.js';
import { Gathering, SenderHistory } from './gathering.js';

/** A longer frame is worth a round of its own. Its node then prepares the next while the proposer serves the others. */
const AWAITED_FRAME_BYTES_MAX = 4096;

interface Database {
  readonly gathering: Gathering;
  /** By member number; this node has 0. */
  readonly senders: SenderHistory[];
  held: RoundDriver | undefined;
}

/** Lets the next round of an atomic database wait for the frames of the nodes that the last one has answered. Hot path. */
export class GatheredRounds {
  readonly #options: RoundOptions;
  readonly #schedule: (driver: RoundDriver) => void;
  /** By the hash of the root key. */
  readonly #databases: Map<number, Database> = new Map();

  constructor(context: SerialContext<RoundDriver>) {
    this.#options = context.options;
    this.#schedule = (driver) => context.schedule(driver);
  }

  /** Whether a driver that is due must wait. It is then scheduled again. */
  holds(driver: RoundDriver): boolean {
    const database = this.#databases.size === 0 ? undefined : this.#databases.get(driver.hash);
    if (database?.gathering.holdsBatch() !== true || (database.held ?? driver) !== driver) return false;
    database.held = driver;
    return true;
  }

  onSent(operation: SerialOperation): void {
    const database = this.#databaseOf(operation);
    database?.gathering.onSent(this.#senderOf(operation, database));
  }

  onAnswered(operation: SerialOperation, { beganMs }: RoundDriver): void {
    if (operation.heldBytes > AWAITED_FRAME_BYTES_MAX) return;
    const database = this.#databaseOf(operation);
    database?.gathering.onAnswered(this.#senderOf(operation, database), beganMs);
  }

  #senderOf({ target }: SerialOperation, { senders }: Database): SenderHistory {
    const member = this.#options.zones.memberOf(target?.identity);
    senders[member] ??= new SenderHistory();
    return senders[member];
  }

  #databaseOf({ task, change, hash }: SerialOperation): Database | undefined {
    if ((task !== 'execute' && task !== 'query') || !isFrame(change.value)) return undefined;
    return this.#databases.get(hash) ?? this.#addDatabase(hash);
  }

  #addDatabase(hash: number): Database {
    const gathering = new Gathering(this.#options.timers, this.#options.turn, () => {
      if (database.held !== undefined) this.#schedule(database.held);
      database.held = undefined;
    });
    const database: Database = { gathering, senders: [], held: undefined };
    this.#databases.set(hash, database);
    return database;
  }
}

import { databaseAt } from '@memdb/protocol';
import type { Replica } from '../../keys/replica.js';
import type { ReplyError } from '../../requests/replies.js';
import { DATABASE_FULL } from '../../requests/write-errors.js';
import { SerialCoordinator, type SerialCoordinatorOptions } from '../coordinator.js';
import type { SerialOperation } from '../operation.js';
import type { RoundDriver } from '../round-driver.js';
import { isBatch } from './batch-turns.js';
import type { ProposalCommandRunner } from './commands.js';
import { GatheredRounds } from './gathered-rounds.js';
import { HeldReads } from './held-reads.js';
import { RoundlessReads } from './roundless-reads.js';

const DATABASE_STAYS_FULL = { ...DATABASE_FULL, isLasting: true };
const NO_HOLDERS = { holders: [] };

/** A coordinator that gathers the frames of atomic databases, answers reads without a driver where it can, and shares each turn among commands. Hot path. */
export class CollectionCoordinator extends SerialCoordinator {
  declare readonly options: SerialCoordinatorOptions & {
    readonly commands: ProposalCommandRunner;
    readonly replica: Replica;
  };
  readonly roundless: RoundlessReads = new RoundlessReads(this);
  readonly held: HeldReads = new HeldReads(this);
  readonly #gathered: GatheredRounds = new GatheredRounds(this);
  /** The drivers that are due, but whose first operation is a batch that waits for its turn. */
  readonly #waitingBatches: Set<RoundDriver> = new Set();

  override add(operation: SerialOperation): void {
    const { isWrite, task, target, hash } = operation;
    if (target !== undefined) this.options.commands.batches.onArrival(operation);
    if (!isWrite && target !== undefined) {
      this.pending++;
      if ((task === 'query' && this.roundless.take(operation)) || this.held.take(operation)) return;
      this.pending--;
      this.held.giveUp(target.session, hash);
    }
    this.#addToDriver(operation);
  }

  #addToDriver(operation: SerialOperation): void {
    this.#gathered.onSent(operation);
    super.add(operation);
  }

  onRoundlessRead(operation: SerialOperation, hasResult: boolean): void {
    this.pending--;
    if (hasResult) {
      super.answer(operation, NO_HOLDERS);
      this.pool.release(operation);
    } else this.#addToDriver(operation);
  }

  override answer(operation: SerialOperation, driver: RoundDriver): void {
    if (operation.target !== undefined) this.#gathered.onAnswered(operation, driver);
    const { target, opcode, correlation, result, key } = operation;
    const { replies, commands } = this.options;
    if (
      target &&
      result.kind === 'database-full' &&
      !commands.growth.evicts(databaseAt(key.view, key.start, key.length))
    )
      replies.error(
        target,
        opcode,
        correlation,
        commands.growth.applicationRefusalOf(operation) ?? DATABASE_STAYS_FULL,
      );
    else super.answer(operation, driver);
  }

  override isInFlight(session: object, hash: number, reads: boolean, writes: boolean): boolean {
    const isRead = reads && (this.held.has(session, hash) || this.roundless.has(session, hash));
    return isRead || super.isInFlight(session, hash, reads, writes);
  }

  protected override startAttempt(driver: RoundDriver): boolean {
    const { commands } = this.options;
    if (commands.isTurnOver) return false;
    if (!commands.batches.isOverFor(driver.waiting.first))
      return this.#gathered.holds(driver) || super.startAttempt(driver);
    this.#waitingBatches.add(driver);
    if (this.#waitingBatches.size === 1) this.options.turn.wake();
    return true;
  }

  #resumeBatches(): void {
    const areOthersBusy = this.inFlight.all().some(({ batch, waiting }) => !isBatch(batch.first ?? waiting.first));
    if (!this.options.commands.batches.renew(areOthersBusy)) return;
    for (const driver of this.#waitingBatches) this.schedule(driver);
    this.#waitingBatches.clear();
  }

  override stop(): void {
    this.options.commands.batches.stop();
    this.#waitingBatches.clear();
    super.stop();
  }

  override flush(): void {
    if (this.#waitingBatches.size !== 0) this.#resumeBatches();
    super.flush();
    this.roundless.flush();
    this.options.commands.onTurnEnded();
  }

  override onEpoch(): void {
    super.onEpoch();
    this.roundless.giveUpAll();
  }

  override failAllOperations(why: ReplyError): void {
    this.roundless.giveUpAll();
    this.held.giveUpAll();
    super.failAllOperations(why);
  }

  override onLost(member: number): void {
    this.roundless.onLost(member);
    super.onLost(member);
  }

  override sweep(nowMs: number): void {
    this.roundless.sweep(nowMs);
    super.sweep(nowMs);
  }
}

import { MemDbError, type Transaction } from '@memdb/client';
import { ACCOUNTS, type BankEvent, checkLedger, type Transfer } from '../../checks/check-ledger.js';
import type { Value } from '../../checks/collection-model.js';
import type { WorkloadContext } from '../../run/workload.js';
import { Incidents } from '../collections/incidents.js';
import { Program } from './program.js';

const DATABASE = 16;
const PROGRAMS = 4;
const NAMES = Array.from({ length: ACCOUNTS }, (_, account) => `account${account}`);
/** Accounts without a ledger, so that transfers between different ones do not conflict. */
const PURSES = Array.from({ length: 6 }, (_, purse) => `purse${purse}`);
/** Keys that never exist. After so many reads, a transaction reads from a snapshot. */
const BLANKS = Array.from({ length: 17 }, (_, blank) => `blank${blank}`);
const YEAR_MS = 365 * 86_400_000;

/** What the function of a transaction throws when it changes its mind. */
const REGRET = new Error('regret');

/**
 * Transactions of the client library. Their history is strictly serializable (`checkLedger`), and no run of a function
 * sees balances whose total is not 0. An empty account is an absent key.
 */
export class LibraryTransactions extends Incidents {
  readonly activity = {
    transactions_committed: 0,
    transactions_repeated: 0,
    transactions_resolved: 0,
    transactions_refused: 0,
    atomic_pages: 0,
  };
  readonly #programs: readonly Program[];
  readonly #events: BankEvent[] = [];
  readonly #running: Set<Promise<unknown>> = new Set();
  #moments = 0;

  constructor(context: WorkloadContext) {
    super(context, 'transactions', 0.7);
    this.useDatabase(DATABASE);
    this.#programs = Array.from({ length: PROGRAMS }, (_, index) => new Program(context, `banker-${index}`));
  }

  protected async stage(): Promise<void> {
    const { random } = this;
    const program = random.pick(this.#programs);
    if (random.chance(0.04)) program.disturb();
    const kinds = [this.#transfer, this.#transfer, this.#readBank, this.#movePurse, this.#movePurse, this.#readPurses];
    const kind = random.pick([...kinds, this.#pageBank]);
    const running = program.sleep(0).then(() => kind.call(this, program));
    this.#running.add(running);
    await running;
    this.#running.delete(running);
  }

  /** Reads in several requests, some of them at once, so that other writes come between them. */
  async #readSlowly(program: Program, tx: Transaction, names: readonly string[]): Promise<number[]> {
    const { random } = this;
    const reads: Promise<string | undefined>[] = [];
    if (random.chance(0.25)) await Promise.all(BLANKS.map((name) => tx.get(name)));
    for (const name of names) {
      reads.push(tx.get(name));
      if (random.chance(0.15)) await reads.at(-1);
      if (random.chance(0.1)) await program.sleep(random.pick([0, 2, 20]));
    }
    return (await Promise.all(reads)).map((value) => Number(value ?? 0));
  }

  #checkTotal(balances: readonly number[], key: string): void {
    if (balances.reduce((sum, balance) => sum + balance, 0) !== 0)
      this.context.broken.add(`a function saw the balances ${balances}, whose total is not 0`, key);
  }

  #store(tx: Transaction, name: string, balance: number): void {
    if (balance === 0) tx.delete(name);
    else tx.set(name, `${balance}`, this.random.chance(0.2) ? { ttlMs: YEAR_MS } : {});
  }

  /** The ledger's length, the balances, and how many transfers the first account has received. */
  async #bankOf(program: Program, tx: Transaction): Promise<[number, number[], number]> {
    const [length, received, ...balances] = await this.#readSlowly(program, tx, ['length', 'received', ...NAMES]);
    this.#checkTotal(balances, 'ledger');
    return [length, balances, received];
  }

  #transfer(program: Program, isLast = false): Promise<void> {
    const { random } = this;
    const from = random.below(ACCOUNTS);
    const to = (from + 1 + random.below(ACCOUNTS - 1)) % ACCOUNTS;
    const transfer = { id: `t${++this.#moments}`, from, to, amount: 1 + random.below(3) };
    const flaw = isLast ? 'none' : random.pick(['regret', 'too-long', ...Array(14).fill('none')]);
    return this.#record(program, transfer, async (tx) => {
      const [length, balances] = await this.#bankOf(program, tx);
      this.#store(tx, NAMES[from], balances[from] - transfer.amount);
      this.#store(tx, NAMES[to], balances[to] + transfer.amount);
      if (flaw === 'too-long')
        tx.set(NAMES[to], `${balances[to] + transfer.amount}`.padEnd(this.context.options.valueBytesMax + 1));
      tx.set(`entry${length}`, transfer.id);
      tx.set('length', `${length + 1}`);
      if (to === 0) await tx.json<number>().update('received', (count = 0) => count + 1);
      if (flaw === 'regret') throw REGRET;
      return this.#bankOf(program, tx);
    });
  }

  #readBank(program: Program): Promise<void> {
    return this.#record(program, undefined, (tx) => this.#bankOf(program, tx));
  }

  /** One page of a range is from one moment, and so a read of the bank like any other. The entries are one folder. */
  async #pageBank(program: Program): Promise<void> {
    const begun = ++this.#moments;
    const range = program.db.database(DATABASE).range({ delimiter: 'entry', reverse: this.random.chance(0.5) });
    const page = await program.count(range.nextPage());
    if (page === undefined || page instanceof MemDbError || range.cursor !== undefined) return;
    this.activity.atomic_pages++;
    const numberOf = (name: string): number => Number(page.rows.find(({ key }) => key === name)?.value ?? 0);
    const outcome = [numberOf('length'), NAMES.map(numberOf), numberOf('received')];
    this.#events.push({ transfer: undefined, connection: {}, begun, answered: ++this.#moments, outcome });
    program.note('ledger', `a page has ${outcome}`);
    this.#checkTotal(PURSES.map(numberOf), 'purses');
    if (page.rows.some(({ isFolder }) => isFolder) !== numberOf('length') > 0)
      this.context.broken.add('a page has entries without a length, or a length without entries', 'ledger');
  }

  async #movePurse(program: Program): Promise<void> {
    const from = this.random.below(PURSES.length);
    const names = [PURSES[from], PURSES[(from + 1 + this.random.below(PURSES.length - 1)) % PURSES.length]];
    await this.#run(program, async (tx) => {
      const [left, got] = await this.#readSlowly(program, tx, names);
      this.#store(tx, names[0], left - 1);
      this.#store(tx, names[1], got + 1);
    });
  }

  #readPurses(program: Program): Promise<unknown> {
    return this.#run(program, async (tx) => this.#checkTotal(await this.#readSlowly(program, tx, PURSES), 'purses'));
  }

  async #run<Result>(program: Program, work: (tx: Transaction) => Promise<Result>): Promise<Result | MemDbError> {
    let runs = 0;
    const result = await program.count(
      program.db.database(DATABASE).transaction((tx) => {
        if (runs++ !== 0) this.activity.transactions_repeated++;
        return work(tx);
      }),
    );
    if (!(result instanceof MemDbError)) this.activity.transactions_committed++;
    else if (result.code === 'value-too-large') this.activity.transactions_refused++;
    return result;
  }

  async #record(
    program: Program,
    transfer: Transfer | undefined,
    work: (tx: Transaction) => Promise<Value[]>,
  ): Promise<void> {
    const event: BankEvent = { transfer, connection: {}, begun: ++this.#moments, answered: 0, outcome: 'unknown' };
    this.#events.push(event);
    let lastResult: Value[] = [];
    const noteResult = async (tx: Transaction): Promise<Value[]> => {
      lastResult = await work(tx);
      return lastResult;
    };
    const result = await this.#run(program, noteResult).catch((error) => {
      if (error !== REGRET) throw error;
    });
    if (Array.isArray(result)) event.outcome = result;
    else if (result?.outcome !== 'unknown') event.outcome = 'void';
    else {
      const settlement = await this.random
        .pick(this.#programs)
        .db.resolve(`${result.operationId}`)
        .catch(() => 'unknown');
      if (settlement !== 'unknown') this.activity.transactions_resolved++;
      if (settlement !== 'unknown') event.outcome = settlement === 'applied' ? lastResult : 'void';
    }
    event.answered = ++this.#moments;
    program.note('ledger', `${JSON.stringify(transfer) ?? 'reads'}: ${result}, so ${event.outcome}`);
  }

  async judge(): Promise<void> {
    const fail = (what: string): void => this.context.broken.add(what, 'ledger');
    await Promise.all(this.#running);
    const program = new Program(this.context, 'auditor');
    // A write decides the transfers of unknown outcome.
    await this.#transfer(program, true);
    const read = async (tx: Transaction): Promise<Value[]> => {
      this.#checkTotal(await this.#readSlowly(program, tx, PURSES), 'purses');
      const [length] = await this.#bankOf(program, tx);
      return Promise.all(Array.from({ length }, async (_, at) => (await tx.get(`entry${at}`)) ?? null));
    };
    checkLedger(this.#events, await program.db.database(DATABASE).transaction(read, { timeoutMs: 10_000 }), fail);
    for (const { db } of [...this.#programs, program]) void db.close();
  }
}

import type { Value } from './collection-model.js';

export const ACCOUNTS = 5;

export interface Transfer {
  readonly id: string;
  readonly from: number;
  readonly to: number;
  readonly amount: number;
}

/** A script or transaction. It makes at most one transfer, and then reads the whole bank. */
export interface BankEvent {
  readonly transfer: Transfer | undefined;
  /** The events of one connection follow each other in the history's order. */
  readonly connection: object;
  /** Moments: each beginning and each answer has a higher one than those before it. */
  readonly begun: number;
  answered: number;
  /** The ledger's length, the balances, and how many transfers the first account has received; or why there is none. */
  outcome: readonly Value[] | 'void' | 'unknown';
}

/** What a read of the bank gives after each number of transfers. */
function statesAfter(transfers: readonly Transfer[]): Value[][] {
  const balances = new Array<number>(ACCOUNTS).fill(0);
  let received = 0;
  const states: Value[][] = [[0, [...balances], 0]];
  for (const { from, to, amount } of transfers) {
    balances[from] -= amount;
    balances[to] += amount;
    if (to === 0) received++;
    states.push([states.length, [...balances], received]);
  }
  return states;
}

/**
 * Checks that a history is strictly serializable. Each transfer appends its id to the ledger, which so names the one
 * order that can explain the replies. That order must agree with real time, and with the order of each connection.
 */
export function checkLedger(
  events: readonly BankEvent[],
  ledger: readonly Value[],
  fail: (what: string) => void,
): void {
  const byId = new Map(
    events.flatMap((event) => (event.transfer ? [[event.transfer.id as Value, event] as const] : [])),
  );
  const applied = ledger.flatMap((id) => byId.get(id) ?? []);
  if (new Set(applied).size < ledger.length) {
    fail(`the ledger has ${ledger.find((id, at) => !byId.has(id) || ledger.indexOf(id) < at)} twice, or from nobody`);
    return;
  }
  const states = statesAfter(applied.map(({ transfer }) => transfer as Transfer));
  /** A read lies between two transfers. */
  const places = new Map(applied.map((event, at) => [event, at + 1]));
  for (const event of events) {
    const { transfer, outcome } = event;
    if (outcome === 'void' && places.has(event))
      fail(`${transfer?.id} is in the ledger, and was said to have no effect`);
    if (typeof outcome === 'string') continue;
    const length = transfer === undefined ? Number(outcome[0]) : (places.get(event) ?? -1);
    if (`${outcome}` !== `${states[length]}`)
      fail(`${transfer?.id ?? 'a read'} got ${outcome}, and the ledger gives ${states[length] ?? 'no such state'}`);
    if (transfer === undefined) places.set(event, length + 0.5);
  }
  const placed = events.filter((event) => places.has(event));
  for (const later of placed) {
    const place = places.get(later) as number;
    const overtaken = placed.find((earlier) => precedes(earlier, later) && (places.get(earlier) as number) > place);
    if (overtaken === undefined) continue;
    const [first, second] = [overtaken, later].map((one) => `${one.transfer?.id ?? 'a read'} at ${places.get(one)}`);
    fail(`${first} came before ${second} ${overtaken.answered < later.begun ? 'in real time' : 'in their connection'}`);
  }
}

/** A transfer of unknown outcome may take effect at any later time (docs/reference/redis.md#errors). */
function precedes(earlier: BankEvent, later: BankEvent): boolean {
  const isInOrder = earlier.connection === later.connection && earlier.begun < later.begun;
  return earlier.outcome !== 'unknown' && (isInOrder || earlier.answered < later.begun);
}

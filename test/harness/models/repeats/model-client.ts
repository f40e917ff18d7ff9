import {
  type Call,
  isPlainWrite,
  type Kind,
  type Message,
  NEVER,
  type Party,
  type Reply,
  type Request,
  type Surroundings,
  type Value,
} from './terms.js';

interface OpenCall {
  readonly call: Call;
  attempt: Request | undefined;
  since: number;
  /** The earlier writes that end with this one. */
  readonly followers: Call[];
  /** The highest bound of its own and its followers' attempts that were given up. */
  covered: number;
  isAtOne: boolean;
}

/** A client that pipelines its calls on the key, or a node that does so for Redis clients. */
export class ModelClient implements Party {
  readonly name: string;
  readonly isUp: boolean = true;
  clock = 0;
  node: string;
  open: OpenCall[] = [];
  #lastSeen: Value = null;
  #lastWriteId = 0;
  readonly #world: Surroundings;

  constructor(world: Surroundings, name: string, node: string) {
    this.#world = world;
    this.name = name;
    this.node = node;
  }

  call(id: number, kind: Kind, isAtOne = false, ttl: number = NEVER): Call {
    const value = kind === 'set' || kind === 'cas' ? `v${id}` : null;
    const terms = { id, client: this.name, kind, value, expected: this.#lastSeen, isAtOne, ttl };
    const call: Call = { ...terms, begin: this.#world.tick(), end: NEVER, seen: null, isApplied: undefined };
    if (isPlainWrite(call)) this.#lastWriteId = id;
    this.open.push({ call, attempt: undefined, since: NEVER, followers: [], covered: 0, isAtOne });
    this.#sendUnsent();
    return call;
  }

  /** Leaves its node, which may be alive, and sends all open calls to `node`. */
  giveUp(node: string): void {
    this.node = node;
    for (const open of this.open) this.#endAttempt(open, true);
    this.#sendAgain();
  }

  receive(_from: string, message: Message): void {
    if (message.type !== 'reply') return;
    const { request, reply } = message;
    const open = this.open.find(({ call }) => call === request.call);
    if (open === undefined) return;
    const isLast = open.attempt === request;
    if (!isLast && (this.#world.rules.takesLastAnswerOnly || reply.outcome !== 'ok' || !isPlainWrite(open.call)))
      return;
    if (reply.outcome === 'ok' && (!isLast || this.#isCovering(open, request, reply))) this.#succeed(open, reply);
    else if (reply.outcome === 'changed') this.#close(open);
    else {
      if (reply.outcome === 'not-applied') this.#world.counts.refusals++;
      this.#endAttempt(open, reply.outcome !== 'not-applied');
    }
    this.#sendAgain();
  }

  /** Whether an acknowledgement also speaks for the followers that the write has got since it was sent. */
  #isCovering({ call, covered, isAtOne, followers }: OpenCall, request: Request, { counter = 0 }: Reply): boolean {
    if (!isPlainWrite(call) || followers.length === 0) return true;
    const { jumps, coversBounds } = this.#world.rules;
    return (counter > covered || !jumps || !coversBounds) && request.isAtOne === isAtOne;
  }

  #succeed(open: OpenCall, { value = null, isApplied }: Reply): void {
    const { call, followers } = open;
    for (const one of [...followers, call]) one.end = this.#world.tick();
    if (!isPlainWrite(call)) Object.assign(call, { seen: value, isApplied });
    this.#lastSeen = call.kind === 'get' || isApplied === false ? value : call.value;
    this.#close(open);
  }

  #close(open: OpenCall): void {
    this.open = this.open.filter((other) => other !== open);
  }

  #endAttempt(open: OpenCall, mayBeApplied: boolean): void {
    const { attempt, call } = open;
    open.attempt = undefined;
    if (attempt === undefined || !isPlainWrite(call) || !mayBeApplied) return;
    this.#world.counts.repeats++;
    open.since = Math.min(open.since, attempt.token);
    open.covered = Math.max(open.covered, attempt.bound);
    if (this.#world.rules.jumps) this.clock = Math.max(this.clock, attempt.bound);
  }

  #sendAgain(): void {
    const { repeatsLastWriteOnly, readsFollow, coversConsistency } = this.#world.rules;
    const writes = this.open.filter(({ call }) => isPlainWrite(call));
    const last = writes[writes.length - 1];
    const isAnyUnsent = writes.some(({ attempt }) => attempt === undefined);
    if (isAnyUnsent && !repeatsLastWriteOnly) for (const open of writes) this.#endAttempt(open, true);
    if (isAnyUnsent && readsFollow)
      for (const open of this.open) if (open.call.kind === 'get') open.attempt = undefined;
    for (const open of writes.filter(({ attempt }) => attempt === undefined)) {
      // A later write has ended already, which this one must not pass.
      if (last.call.id < this.#lastWriteId) this.#close(open);
      else if (open !== last && repeatsLastWriteOnly) {
        last.followers.push(...open.followers, open.call);
        last.covered = Math.max(last.covered, open.covered);
        if (coversConsistency) last.isAtOne &&= open.isAtOne;
        this.#close(open);
      }
    }
    this.#sendUnsent();
  }

  /** Writes go first, so that the reads which were taken back wait behind them. */
  #sendUnsent(): void {
    const { rules, window } = this.#world;
    const unsent = this.open.filter(({ attempt }) => attempt === undefined);
    const hasWrites = this.open.some(({ call }) => isPlainWrite(call));
    for (const open of unsent.sort((one, other) => Number(isPlainWrite(other.call)) - Number(isPlainWrite(one.call)))) {
      const { call, since, isAtOne } = open;
      if (call.kind === 'cas' && rules.serialWaits && hasWrites) continue;
      open.attempt = { call, sender: this.name, isAtOne, token: this.clock, since, bound: this.clock + window };
      this.#world.send(this, this.node, { type: 'request', request: open.attempt });
    }
  }
}

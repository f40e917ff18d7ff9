import {
  compareVersions,
  type Message,
  NEVER,
  newestOf,
  type Party,
  type Reply,
  type Request,
  type Surroundings,
  type Version,
  valueAt,
} from './terms.js';

/** A request that has begun at a node. */
interface Task {
  readonly request: Request;
  /** Requests of one client overlap only on the same route. */
  route: string;
  bound: number;
  /** The plain version that the write had when its key turned serial. */
  stored?: Version;
  /** The request that stands for it at another node. */
  passedOn?: { readonly request: Request; readonly to: string };
}

interface Write {
  readonly task: Task;
  readonly version: Version;
  /** Earlier writes that were refused, and end with this one. */
  readonly overtaken: readonly Write[];
  readonly answers: Map<string, boolean>;
  isFollowedByWeaker: boolean;
}

interface Read {
  readonly task: Task;
  readonly versions: Map<string, Version>;
  readonly holders: Set<string>;
  newest: Version | undefined;
}

const without = <Item>(items: readonly Item[], item: Item): Item[] => items.filter((other) => other !== item);

/** A node that coordinates requests while it is a replica of the key, and forwards them otherwise. */
export class ModelNode implements Party {
  readonly name: string;
  isUp = true;
  clock = 0;
  memory: Version;
  disk: Version;
  /** The replica to which it forwards. */
  gateway: string;
  writes: Write[] = [];
  rounds: Task[] = [];
  #reads: Read[] = [];
  #queue: Request[] = [];
  #begun: Task[] = [];
  #afterSync: (() => void)[] = [];
  #leaseEnd = 0;
  readonly #number: number;
  readonly #world: Surroundings;

  constructor(world: Surroundings, name: string, number: number, isSerial: boolean, gateway: string) {
    this.#world = world;
    this.name = name;
    this.#number = number;
    this.gateway = gateway;
    this.memory = { counter: 0, node: 0, value: null, expiresAt: NEVER, ballot: 0, isSerial, replies: new Map() };
    this.disk = this.memory;
  }

  get isForwarding(): boolean {
    return this.#begun.some(({ passedOn }) => passedOn !== undefined);
  }

  nextCounter(): number {
    if (++this.clock > this.#leaseEnd) this.#leaseEnd = this.clock + this.#world.lease;
    return this.clock;
  }

  sync(): void {
    this.disk = this.memory;
    for (const action of this.#afterSync.splice(0)) action();
    this.#pump();
  }

  crash(): void {
    this.isUp = false;
    this.memory = this.disk;
    [this.writes, this.rounds, this.#reads, this.#queue, this.#begun, this.#afterSync] = [[], [], [], [], [], []];
  }

  restart(): void {
    this.isUp = true;
    this.#leaseEnd = Math.max(this.#leaseEnd, this.disk.counter);
    this.clock = this.#leaseEnd;
  }

  /** Takes a state by a transfer or a purge. */
  install(version: Version): void {
    this.memory = version;
    this.clock = Math.max(this.clock, version.counter);
    this.sync();
  }

  /** A peer has restarted, and has lost what was sent to it. */
  onRestarted(peer: string): void {
    for (const write of this.writes)
      if (this.#world.members.includes(peer) && !write.answers.has(peer)) this.#stream(write, peer);
    this.failForwarded(peer);
  }

  failForwarded(peer?: string): void {
    for (const task of this.#begun)
      if (task.passedOn !== undefined && task.passedOn.to === (peer ?? task.passedOn.to))
        this.#answer(task, { outcome: 'unknown' });
    this.#pump();
  }

  timeOutWrite(): void {
    this.#endWrite(this.writes[0], 'unknown');
    this.#pump();
  }

  /** Writes and reads begin again with the new replicas. Writes keep their stamps. */
  onEpoch(): void {
    const [writes, reads] = [this.writes, this.#reads];
    [this.writes, this.#reads] = [[], []];
    if (!this.#world.replicas.includes(this.name)) {
      this.rounds = [];
      for (const task of this.#begun) if (task.passedOn === undefined) this.#answer(task, { outcome: 'unknown' });
    } else {
      if (!this.#world.rules.keepsBoundInEpoch) for (const { task } of writes) task.bound = NEVER;
      this.writes = writes.map((write) => ({ ...write, answers: new Map() }));
      for (const write of [...this.writes]) this.#replicate(write);
      for (const { task } of reads) this.#read(task);
    }
    this.#pump();
  }

  receive(from: string, message: Message): void {
    if (message.type === 'request') this.#queue.push(message.request);
    else if (message.type === 'reply') {
      const task = this.#begun.find(({ passedOn }) => passedOn?.request === message.request);
      if (task !== undefined) this.#answer(task, message.reply);
    } else if (message.type === 'store') this.#onStore(from, message.version, message.ticket);
    else if (message.type === 'stored') {
      const write = this.writes.find((one) => one === message.ticket);
      if (write !== undefined && message.isSerial) this.#resubmitWrites();
      else if (write !== undefined) this.#onStored(write, from, message.isKept);
    } else if (message.type === 'ask') {
      if (message.repair !== undefined) this.#store(message.repair);
      const version = this.memory;
      this.#whenDurable(() => this.#world.send(this, from, { type: 'version', ticket: message.ticket, version }));
    } else {
      const read = this.#reads.find((one) => one === message.ticket);
      if (read !== undefined) this.#onVersion(read, from, message.version);
    }
    this.#pump();
  }

  /** Runs a whole round with `partners`. If it `isLost`, only this node accepts, and a later round may or may not adopt that. */
  round(partners: readonly ModelNode[], isLost: boolean): void {
    const task = this.rounds.shift() as Task;
    const base = newestOf([this, ...partners].map(({ memory }) => memory));
    this.clock = Math.max(this.clock, base.counter, ...partners.map(({ clock }) => clock));
    const ballot = this.#world.tick();
    const adopted = base.adopted ?? base;
    const { state, reply } = this.#apply(task, {
      ...base,
      value: valueAt(base, ballot),
      isSerial: true,
      ballot,
      adopted,
    });
    for (const partner of partners) {
      partner.clock = Math.max(partner.clock, this.clock);
      partner.memory = isLost ? { ...partner.memory, isSerial: true } : state;
    }
    this.memory = state;
    this.#answer(task, isLost ? { outcome: 'unknown' } : reply);
    for (const node of [...partners, this]) node.sync();
  }

  #apply({ request: { call, since }, bound, stored }: Task, state: Version): { state: Version; reply: Reply } {
    const { value, adopted, replies } = state;
    const { boundsRound, onceInRound } = this.#world.rules;
    const put = (): Version => ({ ...state, ...this.#stamp(call.value, this.#world.now + call.ttl) });
    if (call.kind === 'get') return { state, reply: { outcome: 'ok', value } };
    if (call.kind === 'cas') {
      const reply = replies.get(call.id) ?? { outcome: 'ok', value, isApplied: value === call.expected };
      const next = reply.isApplied === true && !replies.has(call.id) ? put() : state;
      return { state: { ...next, replies: new Map(replies).set(call.id, reply) }, reply };
    }
    // A write is done if the first round has adopted it, or a later one of its coordinator.
    if (stored !== undefined && stored.node === adopted?.node && stored.counter <= adopted.counter)
      return { state, reply: { outcome: 'ok', counter: stored.counter } };
    if (boundsRound && this.clock >= bound) return { state, reply: { outcome: stored ? 'unknown' : 'not-applied' } };
    if (onceInRound && state.counter > since && value !== call.value) return { state, reply: { outcome: 'changed' } };
    const next = put();
    return { state: next, reply: { outcome: 'ok', counter: next.counter } };
  }

  #stamp(value: Version['value'], expiresAt: number): Pick<Version, 'counter' | 'node' | 'value' | 'expiresAt'> {
    return { counter: this.nextCounter(), node: this.#number, value, expiresAt };
  }

  #whenDurable(action: () => void): void {
    if (this.memory === this.disk) action();
    else this.#afterSync.push(action);
  }

  #answer(task: Task, reply: Reply): void {
    this.#begun = without(this.#begun, task);
    this.#world.send(this, task.request.sender, { type: 'reply', request: task.request, reply });
  }

  /** Begins the requests that need not wait for an earlier one of their client on the same connection. */
  #pump(): void {
    if (this.memory.isSerial && this.writes.length !== 0) this.#resubmitWrites();
    const blocked = new Set<string>();
    const sessionOf = ({ sender, call }: Request): string => sender + call.client;
    for (const request of this.#queue) {
      const [session, route] = [sessionOf(request), this.#routeOf(request)];
      if (this.#begun.some((task) => sessionOf(task.request) === session && task.route !== route)) blocked.add(session);
      if (blocked.has(session)) continue;
      this.#queue = without(this.#queue, request);
      const task = { request, route, bound: request.bound };
      this.#begun.push(task);
      this.#begin(task);
    }
  }

  #routeOf({ call: { kind } }: Request): string {
    const isReplica = this.#world.replicas.includes(this.name);
    const way = kind === 'get' ? 'read' : kind === 'cas' || (isReplica && this.memory.isSerial) ? 'round' : 'write';
    return isReplica ? way : `${way} at ${this.gateway}`;
  }

  #begin(task: Task): void {
    const { request, route, bound } = task;
    const { rules, counts, replicas, window, now } = this.#world;
    if (!replicas.includes(this.name)) {
      const passed = { ...request, sender: this.name, bound: rules.forwardsBound ? bound : this.clock + window };
      task.passedOn = { request: passed, to: this.gateway };
      counts.forwarded++;
      this.#world.send(this, this.gateway, { type: 'request', request: passed });
    } else if (route === 'round' || this.memory.isSerial) this.rounds.push(task);
    else if (route === 'read') this.#read(task);
    else if (rules.boundsFirstStamp && this.clock >= bound) this.#answer(task, { outcome: 'not-applied' });
    else this.#write(task, now + request.call.ttl, []);
  }

  #write(task: Task, expiresAt: number, overtaken: readonly Write[]): void {
    this.memory = { ...this.memory, ...this.#stamp(task.request.call.value, expiresAt) };
    if (task.request.isAtOne) for (const earlier of this.writes) earlier.isFollowedByWeaker = true;
    const write = { task, version: this.memory, overtaken, answers: new Map(), isFollowedByWeaker: false };
    this.writes.push(write);
    this.#replicate(write);
  }

  #replicate(write: Write): void {
    for (const peer of this.#world.members) if (peer !== this.name) this.#stream(write, peer);
    this.#whenDurable(() => {
      if (this.writes.includes(write)) this.#onStored(write, this.name, true);
    });
  }

  #stream(write: Write, peer: string): void {
    this.#world.send(this, peer, { type: 'store', version: write.version, ticket: write });
  }

  #store(version: Version): void {
    if (!this.memory.isSerial && compareVersions(version, this.memory) > 0) this.memory = version;
  }

  #onStore(from: string, version: Version, ticket: object | undefined): void {
    this.#store(version);
    const { node, counter, isSerial } = this.memory;
    const isKept = node === version.node && counter >= version.counter;
    if (ticket !== undefined)
      this.#whenDurable(() => this.#world.send(this, from, { type: 'stored', ticket, isKept, isSerial }));
  }

  #onStored(write: Write, from: string, isKept: boolean): void {
    const { answers, task } = write;
    answers.set(from, isKept);
    const keepers = [...answers.keys()].filter((name) => answers.get(name));
    if (task.request.isAtOne ? answers.has(this.name) : this.#world.isQuorum(keepers)) this.#endWrite(write, 'ok');
    else if (!task.request.isAtOne && this.#world.isQuorum(answers.keys())) this.#onRefused(write);
  }

  /** A write that replicas have refused for a newer version gets a higher stamp, unless it would pass a later write. */
  #onRefused(write: Write): void {
    const { task, version, overtaken, isFollowedByWeaker } = write;
    const later = this.writes.slice(this.writes.indexOf(write) + 1).findLast((one) => !one.task.request.isAtOne);
    if (later !== undefined) {
      this.writes = without(this.writes, write);
      Object.assign(later, { overtaken: [...overtaken, write, ...later.overtaken] });
    } else if (isFollowedByWeaker || (this.#world.rules.boundsNextStamp && this.clock >= task.bound))
      this.#endWrite(write, 'unknown');
    else if (this.memory.isSerial) this.#resubmitWrites();
    else {
      this.#world.counts.restamps++;
      this.writes = without(this.writes, write);
      this.#write(task, version.expiresAt, overtaken);
    }
  }

  #endWrite(write: Write, outcome: 'ok' | 'unknown'): void {
    this.writes = without(this.writes, write);
    for (const { task, version } of [...write.overtaken, write])
      this.#answer(task, { outcome, counter: version.counter });
  }

  /** The key has turned serial. */
  #resubmitWrites(): void {
    for (const { task, overtaken, version, isFollowedByWeaker } of this.writes.splice(0)) {
      for (const earlier of overtaken) this.#answer(earlier.task, { outcome: 'unknown' });
      if (isFollowedByWeaker) this.#answer(task, { outcome: 'unknown' });
      else this.rounds.push(Object.assign(task, { route: 'round', stored: version }));
    }
  }

  #read(task: Task): void {
    const read: Read = { task, versions: new Map(), holders: new Set(), newest: undefined };
    this.#reads.push(read);
    for (const name of this.#world.members) this.#world.send(this, name, { type: 'ask', ticket: read });
  }

  #onVersion(read: Read, from: string, version: Version): void {
    const world = this.#world;
    const { versions, holders, task } = read;
    if (version.isSerial) {
      this.#reads = without(this.#reads, read);
      this.rounds.push(task);
      return;
    }
    const isRepairing = read.newest !== undefined;
    versions.set(from, version);
    if (!world.isQuorum(versions.keys())) return;
    const newest = read.newest ?? newestOf([...versions.values()]);
    read.newest = newest;
    for (const [name, held] of versions) if (compareVersions(held, newest) >= 0) holders.add(name);
    if (world.isQuorum(holders)) {
      this.#reads = without(this.#reads, read);
      if (newest.value !== valueAt(newest, world.now)) world.counts.expiredReads++;
      this.#answer(task, { outcome: 'ok', value: valueAt(newest, world.now) });
    } else if (!isRepairing)
      for (const name of world.members) world.send(this, name, { type: 'ask', ticket: read, repair: newest });
  }
}

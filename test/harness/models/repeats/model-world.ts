import { ModelClient } from './model-client.js';
import { ModelNode } from './model-node.js';
import {
  type Call,
  type Counts,
  compareVersions,
  type Kind,
  type Message,
  NEVER,
  newestOf,
  type Party,
  type RepeatRules,
  type Surroundings,
  valueAt,
} from './terms.js';

/** The key begins at the first three nodes, and may move from A to D. */
export const NODES: readonly string[] = ['A', 'B', 'C', 'D'];
const [BEFORE_MOVE, AFTER_MOVE] = [NODES.slice(0, 3), NODES.slice(1)];
/** A healed world has ended all calls after so many passes over its channels, and so many changes of node. */
const [PASSES_MAX, TRIES_MAX] = [300, 12];

/** One direction of a connection. It keeps the order. */
export interface Channel {
  readonly from: string;
  readonly to: string;
  messages: { readonly message: Message; readonly clock: number }[];
  speed: number;
}

export interface WorldOptions extends Pick<Surroundings, 'rules' | 'counts' | 'window' | 'lease'> {
  readonly isSerial: boolean;
  /** The node of each client. */
  readonly firstNodes: readonly string[];
  readonly log?: ((line: string) => void) | undefined;
}

/** The nodes and clients of one key, and the messages between them. An epoch begins at all nodes at once. */
export class ModelWorld implements Surroundings {
  readonly rules: RepeatRules;
  readonly counts: Counts;
  readonly window: number;
  readonly lease: number;
  now = 0;
  replicas: readonly string[] = BEFORE_MOVE;
  members: readonly string[] = BEFORE_MOVE;
  move: 'ahead' | 'begun' | 'fetched' | 'done' = 'ahead';
  readonly nodes: readonly ModelNode[];
  readonly clients: readonly ModelClient[];
  readonly history: Call[] = [];
  readonly channels: Map<string, Channel> = new Map();
  readonly #parties: Map<string, Party>;
  readonly #log: WorldOptions['log'];

  constructor({ rules, counts, window, lease, isSerial, firstNodes, log }: WorldOptions) {
    [this.rules, this.counts, this.window, this.lease, this.#log] = [rules, counts, window, lease, log];
    this.nodes = NODES.map((name, at) => new ModelNode(this, name, at + 1, isSerial, 'B'));
    this.clients = firstNodes.map((node, at) => new ModelClient(this, `c${at + 1}`, node));
    this.#parties = new Map([...this.nodes, ...this.clients].map((party) => [party.name, party]));
  }

  tick(): number {
    return ++this.now;
  }

  isQuorum(names: Iterable<string>): boolean {
    const all = [...names];
    const hasMajorityOf = (set: readonly string[]): boolean => all.filter((name) => set.includes(name)).length >= 2;
    return hasMajorityOf(this.replicas) && (this.move === 'ahead' || hasMajorityOf(AFTER_MOVE));
  }

  call(client: ModelClient, kind: Kind, isAtOne?: boolean, ttl?: number): void {
    this.#log?.(`${client.name} calls ${kind} ${this.history.length + 1}${isAtOne ? ' at one' : ''}, ttl ${ttl}`);
    this.history.push(client.call(this.history.length + 1, kind, isAtOne, ttl));
  }

  send(from: Party, to: string, message: Message): void {
    const channel = this.channels.getOrInsert(from.name + to, { from: from.name, to, messages: [], speed: 1 });
    if (this.#parties.get(to)?.isUp === true) channel.messages.push({ message, clock: from.clock });
  }

  deliver({ from, to, messages }: Channel): void {
    const [{ message, clock }] = messages.splice(0, 1);
    const receiver = this.#parties.get(to) as Party;
    this.#log?.(`  ${from} to ${to} at ${clock}: ${describe(message)}`);
    receiver.clock = Math.max(receiver.clock, clock);
    receiver.receive(from, message);
  }

  crash(node: ModelNode): void {
    this.counts.crashes++;
    node.crash();
    for (const channel of this.channels.values()) if (channel.to === node.name) channel.messages = [];
  }

  restart(node: ModelNode): void {
    node.restart();
    for (const client of this.clients) if (client.node === node.name) client.giveUp(node.name);
    for (const other of this.nodes) if (other !== node && other.isUp) other.onRestarted(node.name);
  }

  antiEntropy(from: ModelNode, to: ModelNode): void {
    if (!from.disk.isSerial && this.members.includes(to.name))
      this.send(from, to.name, { type: 'store', version: from.disk });
  }

  /** If all replicas hold the same deletion or expired value, they erase it, and their watermark stands for it. */
  purge(): void {
    const nodes = this.nodes.filter(({ name }) => this.members.includes(name));
    const [{ disk }] = nodes;
    const agrees = (node: ModelNode): boolean =>
      node.isUp &&
      node.memory === node.disk &&
      !node.disk.isSerial &&
      node.writes.length === 0 &&
      compareVersions(node.disk, disk) === 0;
    if (valueAt(disk, this.now) !== null || disk.node === 0 || !nodes.every(agrees)) return;
    this.counts.purges++;
    const watermark = { ...disk, counter: disk.counter + 1, node: 0, value: null, expiresAt: NEVER };
    for (const node of nodes) node.install(watermark);
  }

  /** Takes the next step of the move. D fetches the key, and its promises, from `sources`, if those are a majority. */
  advanceMove(sources: readonly ModelNode[]): void {
    const joiner = this.nodes[3];
    if (this.move === 'begun') {
      if (sources.length < 2 || !joiner.isUp) return;
      for (const source of sources) source.sync();
      const states = [joiner, ...sources].map(({ memory }) => memory);
      joiner.clock = Math.max(joiner.clock, ...sources.map(({ clock }) => clock));
      joiner.install({ ...newestOf(states), isSerial: states.some(({ isSerial }) => isSerial) });
      this.move = 'fetched';
      return;
    }
    if (this.move === 'ahead') [this.move, this.members] = ['begun', NODES];
    else {
      [this.move, this.replicas, this.members] = ['done', AFTER_MOVE, AFTER_MOVE];
      this.counts.moves++;
    }
    for (const node of this.nodes) if (node.isUp) node.onEpoch();
  }

  /** The fewest of `candidates`, in their order, with which `node` is a quorum; undefined if all are too few. */
  partnersOf(node: ModelNode, candidates: readonly ModelNode[]): ModelNode[] | undefined {
    const partners: ModelNode[] = [];
    for (const other of candidates) {
      if (other !== node && this.members.includes(other.name)) partners.push(other);
      if (this.isQuorum([node, ...partners].map(({ name }) => name))) return partners;
    }
    return undefined;
  }

  /** Runs all that does not involve the node `except`, until nothing is left. */
  settle(except?: string): void {
    const nodes = this.nodes.filter(({ name, isUp }) => isUp && name !== except);
    for (let [isBusy, passes] = [true, 0]; isBusy && passes < PASSES_MAX; passes++) {
      isBusy = false;
      for (const channel of this.channels.values()) {
        if (channel.messages.length === 0 || channel.from === except || channel.to === except) continue;
        this.deliver(channel);
        isBusy = true;
      }
      for (const node of nodes) {
        isBusy ||= node.memory !== node.disk || node.rounds.length !== 0;
        if (node.memory !== node.disk) node.sync();
        if (node.rounds.length !== 0) node.round(this.partnersOf(node, nodes) as ModelNode[], false);
      }
    }
  }

  /** Heals all faults, lets the calls end, and reads the key before and after anti-entropy. False if a call never ends. */
  end(): boolean {
    this.#log?.('all faults heal');
    for (const node of this.nodes) if (!node.isUp) this.restart(node);
    for (let tries = 0; ; tries++) {
      this.settle();
      const waiting = this.clients.find(({ open }) => open.length !== 0);
      if (waiting === undefined) break;
      if (tries === TRIES_MAX) return false;
      waiting.giveUp(this.replicas[tries % 3]);
    }
    const reader = new ModelClient(this, 'reader', 'B');
    this.#parties.set(reader.name, reader);
    this.call(reader, 'get');
    this.settle('A');
    for (const from of this.nodes) for (const to of this.nodes) if (from !== to) this.antiEntropy(from, to);
    this.settle();
    reader.giveUp('A');
    this.call(reader, 'get');
    this.settle();
    return reader.open.length === 0;
  }
}

function describe(message: Message): string {
  if (message.type === 'request') return `call ${message.request.call.id} up to ${message.request.bound}`;
  if (message.type === 'reply') return `reply to ${message.request.call.id}: ${JSON.stringify(message.reply)}`;
  if (message.type === 'stored') return message.isSerial ? 'serial' : message.isKept ? 'stored' : 'refused';
  const version = message.type === 'ask' ? message.repair : message.version;
  return version === undefined ? 'ask' : `${message.type} ${version.value}@${version.counter}.${version.node}`;
}

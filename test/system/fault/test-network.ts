import type { Teardown } from '../e2e/teardown.js';
import { removeLeftNamespaces } from './leftovers.js';
import { run } from './machine.js';

/** What a rule counted. */
interface Counted {
  readonly nftables: readonly { readonly counter?: { readonly name: string; readonly packets: number } }[];
}

/** The faults that can be applied to a node's incoming packets. */
type NetworkFault = 'cut' | 'lossy' | 'reset';

/**
 * Ingress rules of each node. Each fault has a set of the source addresses that it applies to, and every rule counts
 * the packets that it matched.
 */
const RULES = `
table inet fault {
  set cut_from { type ipv4_addr; }
  set lossy_from { type ipv4_addr; }
  set reset_from { type ipv4_addr; }
  counter cut_hits { }
  counter lossy_hits { }
  counter reset_hits { }
  chain entrance {
    type filter hook input priority 0;
    ip saddr @cut_from counter name cut_hits drop
    ip saddr @lossy_from numgen random mod 100 < 20 counter name lossy_hits drop
    ip saddr @reset_from meta l4proto tcp counter name reset_hits reject with tcp reset
  }
}`;

/**
 * One network namespace per node, joined by a bridge in its own namespace, where the test process has an address
 * too. Names and addresses contain the process id, and everything is removed when the test ends.
 */
export class TestNetwork {
  readonly #nodes: number;
  readonly #subnet: string;
  readonly #prefix: string = `mf${process.pid}`;

  constructor(t: Teardown, nodes: number) {
    removeLeftNamespaces();
    this.#nodes = nodes;
    const { pid } = process;
    const [high, low] = [128 + (Math.floor(pid / 250) % 120), pid % 250];
    this.#subnet = `10.${high}.${low}.`;
    const bridge = this.#space('b');
    t.teardown(() => this.#remove(nodes));
    run('ip', 'netns', 'add', bridge);
    run('ip', '-n', bridge, 'link', 'add', 'bridge', 'type', 'bridge');
    run('ip', '-n', bridge, 'link', 'set', 'bridge', 'up');
    this.#plug('t', undefined, `${this.#subnet}254`);
    for (let node = 0; node < nodes; node++) {
      const space = this.#space(node);
      run('ip', 'netns', 'add', space);
      this.#plug(node, space, this.addressOf(node));
      run('ip', '-n', space, 'link', 'set', 'lo', 'up');
      run('ip', 'netns', 'exec', space, 'nft', RULES);
    }
  }

  addressOf(node: number): string {
    return `${this.#subnet}${node + 1}`;
  }

  /** The command prefix that runs a program in this node's namespace. */
  through(node: number): readonly string[] {
    return ['ip', 'netns', 'exec', this.#space(node)];
  }

  /** Applies the fault to packets from `from` to `to`, in that direction only. */
  oneWay(trouble: NetworkFault, from: number, to: number): void {
    this.#nft(to, 'add', 'element', 'inet', 'fault', `${trouble}_from`, `{ ${this.addressOf(from)} }`);
  }

  /** Both directions. */
  between(trouble: NetworkFault, one: number, other: number): void {
    this.oneWay(trouble, one, other);
    this.oneWay(trouble, other, one);
  }

  /** Cuts the node off from all others, and from this process. What it sends to this process still arrives. */
  isolate(node: number): void {
    for (let other = 0; other < this.#nodes; other++) if (other !== node) this.between('cut', node, other);
    this.#nft(node, 'add', 'element', 'inet', 'fault', 'cut_from', `{ ${this.#subnet}254 }`);
  }

  /** Answers each packet of this process to the node with a TCP reset. */
  resetClients(node: number): void {
    this.#nft(node, 'add', 'element', 'inet', 'fault', 'reset_from', `{ ${this.#subnet}254 }`);
  }

  /** Clears all faults on this node's incoming packets. */
  heal(node: number): void {
    for (const trouble of ['cut', 'lossy', 'reset'])
      this.#nft(node, 'flush', 'set', 'inet', 'fault', `${trouble}_from`);
  }

  /** The number of the node's incoming packets that this fault has affected. */
  hits(trouble: NetworkFault, node: number): number {
    const listed = JSON.parse(this.#nft(node, '--json', 'list', 'counters')) as Counted;
    return listed.nftables.find(({ counter }) => counter?.name === `${trouble}_hits`)?.counter?.packets ?? 0;
  }

  /** Limits the node's outgoing bandwidth. */
  limit(node: number, kilobits: number): void {
    const rate = ['rate', `${kilobits}kbit`, 'burst', '16kb', 'limit', '64kb'];
    run('tc', '-n', this.#space(node), 'qdisc', 'replace', 'dev', 'eth0', 'root', 'tbf', ...rate);
  }

  /** Packets that had to wait for the limit since it was set. */
  limited(node: number): number {
    const shown = run('tc', '-n', this.#space(node), '-s', 'qdisc', 'show', 'dev', 'eth0');
    return Number(/overlimits (\d+)/.exec(shown)?.[1] ?? 0);
  }

  unlimit(node: number): void {
    run('tc', '-n', this.#space(node), 'qdisc', 'del', 'dev', 'eth0', 'root');
  }

  /** Connects a namespace, or this process's own, to the bridge with a veth pair. */
  #plug(end: number | string, space: string | undefined, address: string): void {
    const bridge = this.#space('b');
    const outer = `${this.#prefix}${end}`;
    const inner = space === undefined ? `${this.#prefix}own` : 'eth0';
    const at = space === undefined ? [] : ['-n', space];
    const target = space === undefined ? ['netns', `${process.pid}`] : ['netns', space];
    run('ip', '-n', bridge, 'link', 'add', outer, 'type', 'veth', 'peer', 'name', inner, ...target);
    run('ip', '-n', bridge, 'link', 'set', outer, 'master', 'bridge', 'up');
    run('ip', ...at, 'address', 'add', `${address}/24`, 'dev', inner);
    run('ip', ...at, 'link', 'set', inner, 'up');
  }

  #nft(node: number, ...words: readonly string[]): string {
    return run('ip', 'netns', 'exec', this.#space(node), 'nft', ...words);
  }

  #space(end: number | string): string {
    return `memdb-${process.pid}-${end}`;
  }

  /** Removing the namespaces removes their veth pairs too. */
  #remove(nodes: number): void {
    const there = run('ip', 'netns', 'list');
    for (const end of ['b', ...Array.from({ length: nodes }, (_, node) => node)]) {
      if (there.includes(this.#space(end))) run('ip', 'netns', 'del', this.#space(end));
    }
  }
}

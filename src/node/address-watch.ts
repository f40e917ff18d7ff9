import { formatAddress } from '../ports/address.js';
import type { Telemetry } from '../ports/telemetry.js';
import type { NodeState } from './status.js';

/**
 * Consecutive failed checks (one per second) before this node's address is reported unreachable. A running member
 * dials at least every four seconds.
 */
const FAILED_CHECKS_BEFORE_WARNING = 6;

/**
 * Notices that other nodes cannot dial the address that this node advertises, as when a container publishes too few
 * ports. Every member connects to every other, so a member that answers this node must also have connected to it.
 */
export class AddressReachabilityCheck {
  /** A message for the operator if peers cannot dial this node's address; otherwise undefined. */
  problem: string | undefined;
  readonly #node: NodeState;
  readonly #telemetry: Telemetry;
  /** For each reachable member, the number of consecutive checks in which it had no connection to this node. */
  #failedChecksByMember: ReadonlyMap<number, number> = new Map();

  constructor(node: NodeState, telemetry: Telemetry) {
    this.#node = node;
    this.#telemetry = telemetry;
  }

  /** Warns if a reachable member keeps failing to connect to this node. Called once a second. */
  check(): void {
    const { topology, membership, server, uuid: self, address } = this.#node;
    const connected = new Set([self, ...[...(server?.sessions ?? [])].map(({ identity }) => identity)]);
    const absent = (topology?.nodes ?? []).filter(
      ({ number, uuid }) => membership?.reachable(number) === true && !connected.has(uuid),
    );
    this.#failedChecksByMember = new Map(
      absent.map(({ number }) => [number, (this.#failedChecksByMember.get(number) ?? 0) + 1]),
    );
    const [member] = [...this.#failedChecksByMember].find(([, checks]) => checks >= FAILED_CHECKS_BEFORE_WARNING) ?? [];
    const problem =
      member === undefined
        ? undefined
        : `node ${member} runs, but does not connect to this node at ${formatAddress(address)}: open that port, or correct node.advertise`;
    if (problem !== undefined && problem !== this.problem) {
      this.#telemetry.log('warn', 'address-unreachable', { message: problem });
    }
    this.problem = problem;
  }
}

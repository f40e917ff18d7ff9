import type { WireTopology } from '@memdb/protocol';
import { type ClusterSettings, clusterSettings } from '../config/cluster-settings.js';
import type { NodeConfig } from './options.js';

type Limits = NodeConfig['limits'];

/** What the cluster agreed on, over what the configuration of one node says. */
export class NodeSettings {
  readonly #processes: number;
  #configured: Limits;
  #agreed: ClusterSettings = clusterSettings([]);
  #limits: Limits;

  /** `processes`: of the server, which share its connections. */
  constructor(configured: Limits, processes: number) {
    this.#processes = processes;
    this.#configured = configured;
    this.#limits = configured;
    this.#combine();
  }

  /** Of this node, as they are in force. Hot: one object until something changes. */
  get limits(): Limits {
    return this.#limits;
  }

  get agreed(): ClusterSettings {
    return this.#agreed;
  }

  /** The configuration was read again. */
  configure(limits: Limits): void {
    this.#configured = limits;
    this.#combine();
  }

  /** An epoch is in force. */
  onEpoch({ settings }: WireTopology): void {
    this.#agreed = clusterSettings(settings);
    this.#combine();
  }

  #combine(): void {
    const { requestTimeoutMs, inflightMax, connectionsMax } = this.#agreed;
    const configured = this.#configured;
    this.#limits = {
      ...configured,
      requestTimeoutMs: requestTimeoutMs ?? configured.requestTimeoutMs,
      inflightMax: inflightMax ?? configured.inflightMax,
      connectionsMax: Math.ceil((connectionsMax ?? configured.connectionsMax) / this.#processes),
    };
  }
}

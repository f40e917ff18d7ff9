import type { WireTopology } from '@memdb/protocol';
import { type ClusterSettings, clusterSettings } from '../config/cluster-settings.js';
import { DEFAULT_TRACE_ONE_IN_N, SLOW_OPERATION_MS, TRANSFER_BYTES_PER_SECOND } from '../model/limits.js';
import type { NodeConfig, NodeOptions } from './options.js';
import type { NodeComponents } from './recovery.js';

/** A node's configuration together with the cluster-wide settings of its epoch. Both change while it runs. */
export class EffectiveSettings {
  config: NodeConfig;
  limits: NodeConfig['limits'];
  /** Set if a derived memory limit is not to hold from the next `reload` on, and says why. */
  waiver: string | undefined;
  readonly #options: NodeOptions;
  #clusterSettings: ClusterSettings = clusterSettings([]);

  constructor(options: NodeOptions) {
    this.#options = options;
    this.config = options.config;
    this.limits = this.#computeEffectiveLimits();
  }

  get transferBytesPerSecond(): number {
    return (this.#clusterSettings.transferBytesPerSecond ?? TRANSFER_BYTES_PER_SECOND) || Number.MAX_SAFE_INTEGER;
  }

  /** Why the node has no memory limit, although one is derived; undefined if that is not so. */
  get memoryWarning(): string | undefined {
    return this.config.storage.isMemoryDerived === true ? this.waiver : undefined;
  }

  reload({ limits, storage }: NodeConfig): void {
    const { isMemoryDerived } = storage;
    const memoryBytesMax = isMemoryDerived === true && this.waiver !== undefined ? 0 : storage.memoryBytesMax;
    this.config = { ...this.config, limits, storage: { ...this.config.storage, memoryBytesMax, isMemoryDerived } };
    this.limits = this.#computeEffectiveLimits();
  }

  adopt(topology: WireTopology, operationLog: NodeComponents['operationLog']): void {
    const agreed = clusterSettings(topology.settings);
    this.#clusterSettings = agreed;
    this.limits = this.#computeEffectiveLimits();
    this.#options.onClusterSettings?.(agreed);
    operationLog.sampleEvery = agreed.tracedEvery ?? DEFAULT_TRACE_ONE_IN_N;
    operationLog.slowMs = agreed.slowOperationMs ?? SLOW_OPERATION_MS;
  }

  /**
   * Computes the effective limits: cluster-wide settings override the configuration, and the connection limit is
   * divided among a server's processes.
   */
  #computeEffectiveLimits(): NodeConfig['limits'] {
    const { requestTimeoutMs, inflightMax, connectionsMax } = this.#clusterSettings;
    const configured = this.config.limits;
    return {
      ...configured,
      requestTimeoutMs: requestTimeoutMs ?? configured.requestTimeoutMs,
      inflightMax: inflightMax ?? configured.inflightMax,
      connectionsMax: Math.ceil((connectionsMax ?? configured.connectionsMax) / (this.#options.part?.processes ?? 1)),
    };
  }
}

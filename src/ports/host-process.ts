/** The current metrics of a process. Names include labels: `operations_total{consistency="one",operation="get"}`. */
export interface MetricsReading {
  readonly counters: Readonly<Record<string, number>>;
  readonly gauges: Readonly<Record<string, number>>;
  /** For each histogram, its count per bucket. The last bucket counts values above all bounds. */
  readonly histograms: Readonly<Record<string, readonly number[]>>;
  /** Upper bounds of the buckets in seconds. */
  readonly bounds: readonly number[];
}

/** The memory of a container or service, with all its processes. */
export interface ContainerMemory {
  readonly limitBytes: number;
  /** Memory in use, excluding the page cache, which the kernel reclaims before it kills a process. */
  readonly usedBytes: number;
}

/** How the configuration, the keys file and the certificate on disk compare with those in force. */
export interface FilesState {
  /** Why the last reload of the configuration and the keys file has changed nothing. */
  readonly reloadRefusal: string | undefined;
  /** A sentence that says why the TLS files are not in use. */
  readonly certificateRefusal: string | undefined;
  /** A sentence that names the ports which lack TLS although no setting allows that. */
  readonly missingTls?: string | undefined;
  /** The changed settings that wait for a restart. */
  readonly needRestart: readonly string[];
  /** When the certificate in use or one of its issuers expires, in Unix milliseconds; undefined without TLS. */
  readonly certificateExpiresMs: number | undefined;
}

/** The process that a node runs in. */
export interface HostProcess {
  readonly pid: number;
  /** Version of the program. */
  readonly release: string;
  /** Unix milliseconds at which the process started. */
  readonly startedAtMs: number;
  /** Memory of the process that is in RAM. */
  residentBytes(): number;
  /** The memory limit and usage of this process's container (cgroup); undefined if there is no limit. */
  containerMemory(): ContainerMemory | undefined;
  /** The memory that the machine can still give without swapping; undefined if its system does not tell. */
  availableBytes(): number | undefined;
  /** Undefined if the node was not configured by files. */
  files(): FilesState | undefined;
  /** CPU time spent so far, in the process and in the kernel for it. */
  cpuSeconds(): { readonly user: number; readonly system: number };
  /** Longest time an event waited for the event loop in the last second or so. */
  eventLoopDelaySeconds(): number;
  metrics(): MetricsReading;
  /** Ends the process at once, as SIGKILL does: nothing is flushed, and no peer is notified. Does not return. */
  kill(): void;
  /** Begins a graceful shutdown: the process finishes accepted work and exits with 0. Returns at once. */
  drain(): void;
}

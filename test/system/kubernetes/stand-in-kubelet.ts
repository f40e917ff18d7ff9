import dns from 'node:dns';
import { writeFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { join } from 'node:path';
import type { Document } from '../e2e/manager-api.js';
import { type Ended, type Program, repository, temporaryDirectory } from '../e2e/memdb-process.js';
import { ProgramTeardown, type Teardown } from '../e2e/teardown.js';
import { hold } from '../fault/events.js';
import { run } from '../fault/machine.js';
import { TestNetwork } from '../fault/test-network.js';
import type { ControlPlane } from './control-plane.js';
import { makeVolume, PodSandbox, stopContainer } from './pod-sandbox.js';

const POLL_MS = 250;
const RESTART_PAUSE_MS = 2000;
const ZONES = ['a', 'b', 'c'];
/** Every pod gets an address that no pod had before. */
const ADDRESSES = 40;

export interface RunningPod {
  readonly pod: Document;
  readonly address: string;
  readonly sandbox: PodSandbox;
  /** Every container that was started, the latest one last. */
  readonly programs: Program[];
  isDeleted: boolean;
  isGone: boolean;
}

interface StandInKubeletOptions {
  /** The folder that stands for an image. Default: this checkout. */
  readonly folderOf?: (image: string) => string;
  /** Whether the pods have only IPv6 addresses, and not only IPv4 addresses. */
  readonly isIpv6?: boolean;
}

/**
 * Stands in for scheduler, kubelets, volumes and DNS of one namespace. It binds pods to machines in three zones, runs
 * their containers, probes and restarts them, and reports to the API server. It has no services, resource limits,
 * network policies or `preStop` hooks, and its DNS has no cache.
 */
export class StandInKubelet {
  readonly #plane: ControlPlane;
  readonly #namespace: string;
  readonly #folderOf: (image: string) => string;
  readonly #directory: string;
  readonly #network: TestNetwork;
  readonly #containers: ProgramTeardown = new ProgramTeardown();
  /** All pods that ever ran, by UID. */
  readonly #pods: Map<string, RunningPod> = new Map();
  readonly #tasks: Promise<void>[] = [];
  #hosts: ReadonlyMap<string, string> = new Map();
  #isStopping = false;

  constructor(
    t: Teardown,
    plane: ControlPlane,
    namespace: string,
    { folderOf = () => repository, isIpv6 = false }: StandInKubeletOptions = {},
  ) {
    this.#plane = plane;
    this.#namespace = namespace;
    this.#folderOf = folderOf;
    this.#directory = temporaryDirectory(t);
    this.#network = new TestNetwork(t, ADDRESSES, isIpv6);
    this.#resolvePodsInThisProcess(t);
    this.#tasks.push(this.#followPods());
    t.teardown(async () => {
      this.#isStopping = true;
      await Promise.all(this.#tasks);
      await this.#containers.end();
    });
  }

  /** The latest pod whose name begins like this. */
  pod(name: string): RunningPod {
    const found = [...this.#pods.values()].findLast(({ pod }) => pod.metadata.name.startsWith(name));
    if (found === undefined) throw new Error(`no pod ${name} has run`);
    return found;
  }

  /** Runs `memdb` in a pod, as `kubectl exec` does. */
  exec(name: string, ...words: readonly string[]): Promise<Ended> {
    const { pod, sandbox } = this.pod(name);
    return sandbox.start(pod.spec.containers[0], words).ended;
  }

  /** The end of the log of each pod, for the message of a failure. */
  logs(): string {
    const pods = [...this.#pods.values()].filter(({ isGone }) => !isGone);
    return pods.map(({ pod, programs }) => `${pod.metadata.name}: ${programs.at(-1)?.stderr.slice(-1500)}`).join('\n');
  }

  async #followPods(): Promise<void> {
    for (const zone of ZONES) {
      const metadata = { name: `machine-${zone}`, labels: { 'topology.kubernetes.io/zone': zone } };
      await this.#plane.call('POST', '/api/v1/nodes', { metadata });
    }
    for (; !this.#isStopping; await hold(POLL_MS)) {
      const { items } = await this.#plane.call('GET', this.#path('pods'));
      for (const pod of items) {
        const { uid, name, deletionTimestamp } = pod.metadata;
        if (pod.spec.nodeName === undefined) {
          const zone = ZONES[Number(/-(\d+)$/.exec(name)?.[1] ?? 0) % ZONES.length];
          await this.#plane.call('POST', this.#path(`pods/${name}/binding`), {
            metadata: { name },
            target: { kind: 'Node', name: `machine-${zone}` },
          });
          continue;
        }
        const running = this.#pods.get(uid) ?? (await this.#admit(pod));
        running.isDeleted = deletionTimestamp !== undefined;
      }
    }
  }

  async #admit(pod: Document): Promise<RunningPod> {
    const slot = this.#pods.size;
    if (slot === ADDRESSES) throw new Error(`more than ${ADDRESSES} pods\n${this.logs()}`);
    const network = this.#network.through(slot);
    const sandbox = new PodSandbox(this.#containers, {
      pod,
      directory: join(this.#directory, pod.metadata.uid),
      network,
      hostsFile: join(this.#directory, 'hosts'),
      volumes: await this.#makeVolumes(pod),
      folderOf: this.#folderOf,
    });
    const running = {
      pod,
      address: this.#network.addressOf(slot),
      sandbox,
      programs: [],
      isDeleted: false,
      isGone: false,
    };
    this.#pods.set(pod.metadata.uid, running);
    this.#publishNames();
    this.#tasks.push(this.#runPod(running).then(() => this.#removePod(running, network)));
    return running;
  }

  async #makeVolumes({ metadata, spec }: Document): Promise<Map<string, string>> {
    const { fsGroup } = spec.securityContext;
    const volumes = new Map<string, string>();
    for (const { name, secret, emptyDir, persistentVolumeClaim: claim } of spec.volumes) {
      if (claim !== undefined) volumes.set(name, makeVolume(join(this.#directory, claim.claimName), fsGroup));
      if (emptyDir !== undefined)
        volumes.set(name, makeVolume(join(this.#directory, `${metadata.uid}-${name}`), fsGroup));
      if (secret === undefined) continue;
      const { data } = await this.#plane.call('GET', this.#path(`secrets/${secret.secretName}`));
      const items: Document[] = secret.items ?? Object.keys(data).map((key) => ({ key, path: key }));
      const files = Object.fromEntries(items.map(({ key, path }) => [path, Buffer.from(data[key], 'base64')]));
      volumes.set(name, makeVolume(join(this.#directory, `${metadata.uid}-${name}`), fsGroup, files));
    }
    return volumes;
  }

  /** Resolves when the pod has been deleted and its container has ended. */
  async #runPod(running: RunningPod): Promise<void> {
    const { pod, sandbox, programs } = running;
    const isWanted = (): boolean => !running.isDeleted && !this.#isStopping;
    for (const container of pod.spec.initContainers ?? []) {
      const program = sandbox.start(container);
      while (program.running && isWanted()) await hold(POLL_MS);
      if (!isWanted()) return await stopContainer(program);
      const { code, stderr } = await program.ended;
      if (code !== 0) throw new Error(`${pod.metadata.name}, ${container.name}: ${stderr}`);
    }
    const [container] = pod.spec.containers;
    while (isWanted()) {
      const program = sandbox.start(container);
      programs.push(program);
      const probedFromMs = Date.now() + 1000 * (container.readinessProbe?.initialDelaySeconds ?? 0);
      for (
        let wasReady: boolean | undefined;
        program.running && isWanted();
        await hold(wasReady ? 4 * POLL_MS : POLL_MS)
      ) {
        const isReady = Date.now() >= probedFromMs && (await passesReadinessProbe(running.address, container));
        if (isReady !== wasReady) await this.#report(running, 'Running', isReady);
        wasReady = isReady;
      }
      await stopContainer(program);
      if (pod.spec.restartPolicy === 'Always') {
        await this.#report(running, 'Running', false);
        if (isWanted()) await hold(RESTART_PAUSE_MS);
      } else {
        await this.#report(running, (await program.ended).code === 0 ? 'Succeeded' : 'Failed', false);
        while (isWanted()) await hold(POLL_MS);
      }
    }
  }

  async #removePod(running: RunningPod, [ip, ...network]: readonly string[]): Promise<void> {
    // Packets to the address of a deleted pod get no answer.
    run(ip, ...network, 'ip', 'link', 'set', 'eth0', 'down');
    running.isGone = true;
    this.#publishNames();
    const { name, uid } = running.pod.metadata;
    const current = await this.#plane.call('GET', this.#path(`pods/${name}`));
    if (current?.metadata.uid === uid)
      await this.#plane.call('DELETE', this.#path(`pods/${name}`), { gracePeriodSeconds: 0 });
  }

  async #report({ pod }: RunningPod, phase: string, isReady: boolean): Promise<void> {
    const ready = { type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime: new Date().toISOString() };
    await this.#plane.call('PATCH', this.#path(`pods/${pod.metadata.name}/status`), {
      status: { phase, conditions: [ready] },
    });
  }

  /** Pods resolve each other's full and short names. This process, like one in another namespace, only the full ones. */
  #publishNames(): void {
    const named = [...this.#pods.values()].filter(({ pod, isGone }) => !isGone && pod.spec.subdomain !== undefined);
    const entries = named.map(({ pod: { spec }, address }) => {
      const short = `${spec.hostname}.${spec.subdomain}`;
      return { address, short, full: `${short}.${this.#namespace}.svc.cluster.local` };
    });
    this.#hosts = new Map(entries.map(({ full, address }) => [full, address]));
    writeFileSync(
      join(this.#directory, 'hosts'),
      entries.map(({ address, full, short }) => `${address} ${full} ${short}\n`).join(''),
    );
  }

  #resolvePodsInThisProcess(t: Teardown): void {
    const { lookup } = dns;
    dns.lookup = ((host: string, options: dns.LookupOptions, done: (error: Error) => void) => {
      const address = this.#hosts.get(host) ?? (host === '127.0.0.1' ? host : undefined);
      if (address !== undefined) lookup(address, options, done as () => void);
      else process.nextTick(done, Object.assign(new Error(`getaddrinfo ENOTFOUND ${host}`), { code: 'ENOTFOUND' }));
    }) as typeof dns.lookup;
    t.teardown(() => {
      dns.lookup = lookup;
    });
  }

  #path(resource: string): string {
    return `/api/v1/namespaces/${this.#namespace}/${resource}`;
  }
}

/** Like a kubelet, it does not check the certificate. */
function passesReadinessProbe(host: string, { readinessProbe, ports }: Document): Promise<boolean> {
  if (readinessProbe === undefined) return Promise.resolve(true);
  const { path, port: name, scheme } = readinessProbe.httpGet;
  const { containerPort: port } = ports.find((each: Document) => each.name === name);
  return new Promise((resolve) => {
    const options = { host, port, path, rejectUnauthorized: false, signal: AbortSignal.timeout(10_000) };
    (scheme === 'HTTPS' ? https : http)
      .get(options, (response) => resolve(response.resume().statusCode === 200))
      .on('error', () => resolve(false));
  });
}

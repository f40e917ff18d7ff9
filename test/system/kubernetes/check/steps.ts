import assert from 'node:assert/strict';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { CHART } from '../../../../scripts/kubernetes-manifest.js';
import type { Document } from '../../e2e/manager-api.js';
import { startLoad } from './load-pod.js';
import { eventually, type Namespace } from './namespace.js';

/** A chart, and the image that it runs. */
export interface Release {
  readonly chart: string;
  readonly image: string;
}

/** What docs/reference/kubernetes.md tells an operator to do. Each step begins and ends with three healthy pods. */
export class Steps {
  readonly #namespace: Namespace;
  readonly #image: string;

  constructor(namespace: Namespace, image: string) {
    this.#namespace = namespace;
    this.#image = image;
  }

  /** Installs with TLS, creates an application, and starts its clients. */
  async install(earlier: Release | undefined): Promise<void> {
    const { chart, image } = earlier ?? { chart: CHART, image: this.#image };
    const size = earlier === undefined ? 'trial=true' : 'antiAffinity=preferred,resources.requests.cpu=100m';
    await this.#namespace.helm('install', 'memdb', chart, `--set=${size},tls.enabled=true`, imageValues(image));
    await this.#settled();
    await this.#namespace.kubectl('rollout', 'status', 'deployment/memdb-manager');
    assert.doesNotMatch(await this.#namespace.kubectl('logs', 'memdb-0'), /config-warning|not-encrypted/);
    const { clientUrl, redisUrl } = await this.#memdb('app', 'create', 'shop', '--memory=64MiB');
    const toService = new URL(redisUrl);
    // Earlier charts did not tell the nodes of the service.
    if (earlier !== undefined) toService.hostname = toService.hostname.replace(/^memdb-\d\.memdb/, 'memdb-redis');
    assert.match(toService.hostname, /^memdb-redis\./);
    await startLoad(this.#namespace, this.#image, clientUrl, toService.href);
  }

  /** One pod at a time gets the new template, and the secrets stay. */
  async upgrade(): Promise<void> {
    const secrets = (): Promise<string[]> =>
      Promise.all([this.#namespace.secret('memdb-keys', 'keys.toml'), this.#namespace.secret('memdb-tls', 'tls.key')]);
    const [before, pods] = [await secrets(), await this.#podIds()];
    const values = ['--set=podAnnotations.upgraded=once', imageValues(this.#image)];
    await this.#namespace.helm('upgrade', 'memdb', CHART, '--reset-then-reuse-values', ...values);
    await this.#settled();
    assert.ok(
      (await this.#podIds()).every((id) => !pods.includes(id)),
      'every pod is new',
    );
    assert.deepEqual((await this.#namespace.get('jobs,roles')).items, [], 'a sound cluster gets no repair');
    assert.deepEqual(await secrets(), before);
  }

  async growAndShrink(): Promise<void> {
    const pods = await this.#podIds();
    await this.#set('replicas=5');
    await this.#settled(5);
    await this.#set('replicas=4');
    await this.#settled(4);
    const [{ revision }] = JSON.parse(await this.#namespace.helm('history', 'memdb', '--max=3', '--output=json'));
    await this.#namespace.helm('rollback', 'memdb', `${revision}`, '--timeout=10m');
    await this.#settled();
    assert.deepEqual(await this.#podIds(), pods, 'scaling restarts no pod');
  }

  /** A scale-down without a handover is explained and undone, and then done as without Helm. */
  async scaleByHand(): Promise<void> {
    const scale = (pods: number): Promise<string> =>
      this.#namespace.kubectl('scale', 'statefulset/memdb', `--replicas=${pods}`);
    await scale(4);
    await this.#settled(4);
    await scale(3);
    await this.#advised(/scaled down from 4 pods to 3\. .* kubectl scale statefulset memdb --replicas 4/);
    await scale(4);
    await this.#settled(4);
    await this.#memdb('shrink', '3', '--yes');
    await scale(3);
    await this.#settled();
  }

  async loseVolume(): Promise<void> {
    await this.#loseVolumes(1);
    const [, node] = await this.#advised(/memdb replace (\d+)/);
    await this.#memdb('replace', node, '--yes');
    await this.#settled();
  }

  async rotateKeys(): Promise<void> {
    const added = await this.#namespace.kubectl(
      'exec',
      'memdb-0',
      '--',
      'memdb',
      'keygen',
      '--role=client',
      '--id=second',
    );
    const stringData = { 'keys.toml': `${await this.#namespace.secret('memdb-keys', 'keys.toml')}\n${added}` };
    await this.#namespace.kubectl('patch', 'secret/memdb-keys', `--patch=${JSON.stringify({ stringData })}`);
    for (const ordinal of [0, 1, 2])
      await eventually(async () =>
        assert.match(await this.#namespace.kubectl('logs', `memdb-${ordinal}`), /reloaded.*second/),
      );
  }

  async backUpAndRestore(): Promise<void> {
    const namespace = this.#namespace;
    const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
    await namespace.make({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'backups' }, spec });
    const identity = await generateIdentity();
    await this.#memdb('app', 'create', 'saved', '--memory=1MiB', '--databases=1');
    await this.#memdb('set', 'greeting', 'hello', '--app=saved');
    const target = `backup.target=/backup,backup.existingClaim=backups,backup.encryptTo={${await identityToRecipient(identity)}}`;
    await this.#set(`${target},backup.schedule=* * * * *`);
    await eventually(async () => assert.ok((await namespace.get('cronjob/memdb-backup')).status.lastSuccessfulTime));
    await namespace.kubectl('create', 'secret', 'generic', 'backup-identity', `--from-literal=key.txt=${identity}`);
    await this.#set('backup.schedule=0 0 29 2 *,restore.enabled=true,restore.identitySecret=backup-identity', '--wait');
    await this.#memdb('delete', 'greeting', '--app=saved');
    const source = ['--from=/backup', '--identity=/etc/memdb-identity/key.txt'];
    const [first] = (await namespace.memdb('memdb-restore', 'backups', '--from=/backup')).restorePoints;
    await namespace.memdb('memdb-restore', 'restore', ...source, `--at=${first.id}`, '--app=saved');
    assert.equal((await this.#memdb('get', 'greeting', '--app=saved')).value, 'hello');
    await this.#set('restore.enabled=false');
  }

  /** All pods get a misspelt setting, and exit. */
  async repair(): Promise<void> {
    await this.#set('config.storage.evicton=lru');
    await this.#namespace.kubectl('delete', 'pod', 'memdb-0', 'memdb-1');
    await eventually(async () => {
      const restarts = (await this.#pods()).map(({ status }) => status.containerStatuses[0].restartCount > 0);
      assert.deepEqual(restarts, [true, true, true]);
    });
    const values = JSON.parse(await this.#namespace.helm('get', 'values', 'memdb', '--output=json'));
    const mended = Object.entries({ ...values, config: {} }).map(
      ([name, value]) => `--set-json=${name}=${JSON.stringify(value)}`,
    );
    await this.#namespace.helm('upgrade', 'memdb', CHART, ...mended);
    await this.#settled();
  }

  async reinstall(): Promise<void> {
    const values = JSON.parse(await this.#namespace.helm('get', 'values', 'memdb', '--output=json'));
    await this.#namespace.helm('uninstall', 'memdb', '--wait');
    await eventually(async () => assert.deepEqual(await this.#pods(), []));
    const same = Object.entries(values).map(([name, value]) => `--set-json=${name}=${JSON.stringify(value)}`);
    await this.#namespace.helm('install', 'memdb', CHART, ...same);
    await this.#settled();
  }

  /** Two of the three volumes are lost. */
  async promote(): Promise<void> {
    await this.#loseVolumes(1, 2);
    await this.#advised(/runs a node without its data.*runs a node without its data.*memdb promote/s);
    await eventually(() => this.#memdb('promote', '--dry-run'));
    await this.#memdb('promote', '--yes');
    await this.#settled();
  }

  #memdb(...words: readonly string[]): Promise<Document> {
    return this.#namespace.memdb('memdb-0', ...words);
  }

  async #set(values: string, ...flags: readonly string[]): Promise<void> {
    await this.#namespace.helm(
      'upgrade',
      'memdb',
      CHART,
      '--reuse-values',
      `--set=${values}`,
      '--timeout=10m',
      ...flags,
    );
  }

  async #pods(): Promise<Document[]> {
    return (await this.#namespace.get('pods', '--selector=app=memdb')).items;
  }

  async #podIds(): Promise<string[]> {
    return (await this.#pods()).map(({ metadata }) => metadata.uid);
  }

  async #loseVolumes(...ordinals: readonly number[]): Promise<void> {
    await this.#namespace.kubectl('delete', 'pvc', ...ordinals.map((one) => `data-memdb-${one}`), '--wait=false');
    await this.#namespace.kubectl('delete', 'pod', ...ordinals.map((one) => `memdb-${one}`));
  }

  #advised(pattern: RegExp): Promise<RegExpExecArray> {
    return eventually(async () => {
      const advice = (await this.#memdb('status')).advice.join('\n');
      return pattern.exec(advice) ?? assert.fail(`memdb status advises: ${advice}`);
    });
  }

  /** Waits until exactly this many pods exist, all are current and ready, and the cluster is healthy. */
  #settled(pods = 3): Promise<void> {
    return eventually(async () => {
      const { metadata, status } = await this.#namespace.get('statefulset/memdb');
      const counts = [status.replicas, status.readyReplicas, status.updatedReplicas];
      assert.deepEqual([status.observedGeneration, ...counts], [metadata.generation, pods, pods, pods]);
      const { health, nodes, pending, problems } = await this.#memdb('status');
      assert.deepEqual(
        { health, nodes, pending, problems },
        { health: 'healthy', nodes: pods, pending: null, problems: [] },
      );
    });
  }
}

function imageValues(image: string): string {
  const colon = image.lastIndexOf(':');
  return `--set-string=image.repository=${image.slice(0, colon)},image.tag=${image.slice(colon + 1)}`;
}

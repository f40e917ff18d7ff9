import {
  APPLICATION_NAME,
  type ApplicationSummary,
  type ConnectionUrl,
  capabilitiesOf,
  type EvictionPolicy,
  formatUrl,
  formatUuid,
  isRestoring,
  keyPrefixOf,
  MemDbError,
  Removal,
  summarizeApplication,
  type WireApplication,
} from '@memdb/protocol';
import { digestOfRoot, keysOfApplication } from '../config/application-keys.js';
import * as kind from '../config/setting-kind.js';
import { rotatedSalt } from '../model/key-owner.js';
import { ATOMIC_COUNT_MAX } from '../model/rights.js';
import { parseAddress } from '../ports/address.js';
import type { Random } from '../ports/random.js';
import { CliError, ExitCode } from '../terminal/cli-error.js';
import {
  ApplicationRegistry,
  findApplication,
  type RegistryOptions,
  type RegistryView,
} from './application-registry.js';
import { findFreeRange, requireFreeName } from './free-place.js';
import { redisUrl } from './redis-url.js';

export interface ApplicationsOptions extends RegistryOptions {
  readonly random: Pick<Random, 'fill'>;
  /** The secret of the key of role `apps`, from a keys file on this machine. */
  readonly root: () => Uint8Array | undefined;
  /** How clients reach the nodes. */
  readonly security: Pick<ConnectionUrl, 'tls' | 'caFile'>;
}

export interface ApplicationSettings {
  /** Such as "512MiB", or a number of bytes. */
  readonly memory?: string | number | undefined;
  readonly eviction?: EvictionPolicy | undefined;
}

export type Described = ApplicationSummary & { readonly warnings: string[] };
export type WithUrls = Described & {
  readonly keyId: string;
  readonly clientUrl: string;
  readonly redisUrl: string | null;
};

const LIMIT = kind.bytes(2 ** 16, 2 ** 46);
const SEEDS_MAX = 5;
const ADD_ROOT =
  'run `memdb keygen --role apps` once, and append its output to the keys file of every node and manager';

/** What an operator does with applications, from the command line and the manager alike. A refusal is a `CliError`. */
export class Applications {
  readonly registry: ApplicationRegistry;
  readonly #options: ApplicationsOptions;

  constructor(options: ApplicationsOptions) {
    this.#options = options;
    this.registry = new ApplicationRegistry(options);
  }

  async show(name: string): Promise<WithUrls> {
    return this.#withUrls(name, await this.registry.read());
  }

  async create(
    name: string,
    settings: ApplicationSettings & { readonly databases?: number | undefined },
  ): Promise<WithUrls> {
    const { memory, databases: count = ATOMIC_COUNT_MAX, eviction = 'noeviction' } = settings;
    if (!APPLICATION_NAME.test(name))
      throw usage(
        'the name of an application has 1 to 48 letters, digits, "_" or "-", and begins with a letter or digit',
      );
    if (!Number.isInteger(count) || count < 1 || count > ATOMIC_COUNT_MAX)
      throw usage(`an application has 1 to ${ATOMIC_COUNT_MAX} databases`);
    const wanted = {
      name,
      count,
      limitBytes: parseLimit(memory),
      eviction,
      salts: [this.#newSalt()],
      removal: Removal.none,
    };
    this.#requireRoot(await this.registry.read(), true);
    return this.#withUrls(name, await addApplication(wanted, this.#options));
  }

  async set(name: string, { memory, eviction }: ApplicationSettings): Promise<Described> {
    if (memory === undefined && eviction === undefined) throw usage('say what to change: memory or eviction');
    const changed = { ...(memory !== undefined && { limitBytes: parseLimit(memory) }), ...(eviction && { eviction }) };
    return describe(name, await this.#edit(name, () => changed));
  }

  /** Issues a second secret. During a rotation it gives that secret again. */
  async rotate(name: string): Promise<WithUrls> {
    this.#requireRoot(await this.registry.read(), true);
    const view = await this.#edit(name, ({ salts }) => ({
      salts: [salts[0], salts[1] ?? rotatedSalt(salts[0], this.#newSalt())],
    }));
    return this.#withUrls(name, view);
  }

  async finishRotation(name: string): Promise<Described> {
    const { salts } = requireApplication(await this.registry.read(), name);
    if (salts.length === 1)
      throw new CliError(
        'not-rotating',
        ExitCode.failed,
        `${name} has only one secret, and that stays valid; begin with a rotation`,
      );
    return describe(
      name,
      await this.#edit(name, (held) => ({ salts: held.salts.filter((salt) => salt !== salts[0]) })),
    );
  }

  /** Revokes the secrets. The nodes then delete the data by themselves. */
  async remove(name: string): Promise<Described> {
    const view = await this.registry.change(name, (held, now) =>
      held?.removal ? held : { ...(held ?? requireApplication(now, name)), salts: [], removal: Removal.revoked },
    );
    return describe(name, view);
  }

  #edit(name: string, edit: (held: WireApplication) => Partial<WireApplication>): Promise<RegistryView> {
    return this.registry.change(name, (_held, view) => {
      const held = requireApplication(view, name);
      return { ...held, ...edit(held) };
    });
  }

  #newSalt(): string {
    const bytes = new Uint8Array(16);
    this.#options.random.fill(bytes);
    return formatUuid(bytes, 0);
  }

  /** No secret is given out that the nodes would refuse. */
  #requireRoot({ byNode, format }: RegistryView, needsAllNodes: boolean): Uint8Array {
    // This comes first, since an older node does not start with a key of role `apps`.
    if (!capabilitiesOf(format).applications)
      throw new MemDbError(
        'not-supported',
        'Applications need cluster format 6: upgrade all nodes (memdb nodes) and managers, and leave cluster.format at "auto". Change no keys file until then.',
      );
    const refuse = (message: string): CliError => new CliError('no-root-secret', ExitCode.failed, message);
    if ([...byNode.values()].every(({ rootDigest }) => rootDigest === undefined))
      throw refuse(`the nodes have no key of role "apps": ${ADD_ROOT}`);
    const root = this.#options.root();
    if (root === undefined)
      throw refuse(
        'this needs a keys file with the key of role "apps": run it on a node, or name a copy with MEMDB_AUTH_KEYS_FILE',
      );
    const others = [...byNode].filter(([, { rootDigest }]) => rootDigest !== digestOfRoot(root)).map(([node]) => node);
    if (needsAllNodes ? others.length === 0 : others.length < byNode.size) return root;
    throw refuse(
      `node ${others.join(' and node ')}: the key of role "apps" is missing, or is not that of the keys file here; give all the same`,
    );
  }

  async #withUrls(name: string, view: RegistryView): Promise<WithUrls> {
    const { client, security, timeoutMs } = this.#options;
    const application = requireApplication(view, name);
    const [key] = keysOfApplication(this.#requireRoot(view, false), application).reverse();
    const { nodes } = await client.admin.topology(undefined, { timeoutMs });
    const members = nodes.filter(({ standing }) => standing === 'member');
    const firstOfHosts = members.filter((node) => node === members.find(({ host }) => host === node.host));
    const seeds = [...new Set([...firstOfHosts, ...members])]
      .slice(0, SEEDS_MAX)
      .flatMap(({ address }) => parseAddress(address) ?? []);
    const redis = [...view.byNode.values()].find((report) => report.redis !== undefined)?.redis;
    return {
      ...describe(name, view),
      keyId: key.id,
      clientUrl: formatUrl({ keyId: key.id, secret: key.secret, seeds, keyPrefix: keyPrefixOf(name), ...security }),
      redisUrl: redis === undefined ? null : redisUrl(key, redis, redis.isEncrypted),
    };
  }
}

/** Gives a new application its databases, and enters it. */
function addApplication(wanted: Omit<WireApplication, 'first'>, options: RegistryOptions): Promise<RegistryView> {
  const { name, count, salts } = wanted;
  return new ApplicationRegistry(options).change(name, async (held, view) => {
    if (held?.salts.includes(salts[0])) return held;
    if (held?.removal) throw beingRemoved(name, view);
    if (held !== undefined)
      throw new CliError(
        'name-in-use',
        ExitCode.failed,
        `there is an application ${name} already; memdb app show ${name} prints its URLs`,
      );
    await requireFreeName(name, view, options);
    return { ...wanted, first: await findFreeRange(count, view, options) };
  });
}

/** Throws `CliError` unless the application exists, and is not being removed or restored. */
export function requireApplication(view: RegistryView, name: string): WireApplication {
  const held = findApplication(view, name);
  if (held?.removal) throw beingRemoved(name, view);
  if (held !== undefined && isRestoring(held))
    throw new CliError(
      'name-in-use',
      ExitCode.failed,
      `${name} opens when its restore has ended. If that was interrupted, run it again with --merge, or give up with: memdb app remove ${name}`,
    );
  if (held !== undefined) return held;
  const names = view.newest.all.map((one) => one.name).join(', ') || 'none';
  throw new CliError(
    'not-found',
    ExitCode.failed,
    `there is no application ${JSON.stringify(name)}; the cluster has ${names}`,
  );
}

export function warningsOf({ newest, byNode, absent }: RegistryView): string[] {
  const behind = [...byNode].filter(([, { revision }]) => revision < newest.revision).map(([node]) => node);
  return [
    ...[...byNode].flatMap(([node, { warning }]) => (warning === undefined ? [] : `node ${node}: ${warning}`)),
    ...[...absent, ...behind].map((node) => `node ${node} is away or behind, and follows when it is back`),
  ];
}

function describe(name: string, view: RegistryView): Described {
  const held = findApplication(view, name) ?? requireApplication(view, name);
  return { ...summarizeApplication(held, view.newest), warnings: warningsOf(view) };
}

export function beingRemoved(name: string, { absent }: RegistryView): CliError {
  const until =
    absent.length === 0
      ? 'about a minute after its data is deleted'
      : `when node ${absent.join(' and node ')} is back or removed. Start it, or run: memdb remove ${absent.join(' ')}`;
  return new CliError('name-in-use', ExitCode.failed, `${name} is being removed; its name becomes free ${until}`);
}

function parseLimit(memory: ApplicationSettings['memory']): number {
  const bytes = LIMIT.parse(memory);
  if (bytes === undefined) throw usage(`the memory of an application must be ${LIMIT.allowed}`);
  return bytes;
}

function usage(message: string): CliError {
  return new CliError('usage', ExitCode.usage, message);
}

import { X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { formatKey, generateKey, keyRoles, parseKeys } from '../../config/key-ring.js';
import { savedText } from '../../config/saved-text.js';
import { namesIn } from '../../platform/disk/file-calls.js';
import { createFile, makeFolder, replaceFile } from '../../platform/disk/setup-files.js';
import { type CertifiedKey, createAuthority, issueCertificate } from '../../platform/network/certificate-authority.js';
import { SystemRandom } from '../../platform/process/system-random.js';
import { CliError, ExitCode, messageOf } from '../../terminal/cli-error.js';
import type { CliIo } from '../../terminal/cli-io.js';
import { checkZones, folderNameOf, hostsOfCertificate, type Machine } from './machine.js';
import { type ClusterPlan, configIn, configText, type MachineFile, modeOf } from './machine-files.js';

const PLAN_FILE = 'init.json';

interface MachineFolder extends Machine {
  readonly folder: string;
}

/** A machine's folder that is ready to be installed. */
export interface PreparedMachine extends MachineFolder {
  /** When its certificate expires, in ISO 8601. */
  readonly expiresAt: string;
  /** The further names and addresses in its certificate. */
  readonly aliases: readonly string[];
}

/**
 * The folder that `memdb init` writes: the certificate authority, the keys file, the plan, and a folder for each
 * machine. Those folders are the list of the machines, so that deleting one forgets its machine.
 */
export class ClusterFolder {
  readonly #path: string;
  readonly #io: CliIo;

  constructor(path: string, io: CliIo) {
    this.#path = path;
    this.#io = io;
  }

  /** Writes a new cluster, or a new authority for one that has `keysFile`. Checks all input before it writes the first file. */
  async create(plan: ClusterPlan, machines: readonly Machine[], keysFile?: string): Promise<PreparedMachine[]> {
    checkZones(machines);
    for (const machine of machines) configText(plan, machine, []);
    const keys = keysFile === undefined ? newKeys() : this.#readKeys(keysFile);
    const authority = await createAuthority(plan.name, this.#io.nowMs());
    const files = {
      'ca.key': authority.key,
      'ca.pem': authority.cert,
      'keys.toml': keys,
      [PLAN_FILE]: planText(plan),
    };
    const names = [...Object.keys(files), ...machines.map(({ host }) => folderNameOf(host))];
    this.#checkFree(names, 'choose another --to for a new cluster, or use --add or --renew for the one that is there');
    createFiles(this.#path, files);
    return await this.#writeMachines(plan, machines, []);
  }

  /** Writes the folders of machines that join the cluster. `changes` apply to those alone. */
  async add(machines: readonly Machine[], changes: Partial<ClusterPlan>): Promise<PreparedMachine[]> {
    const saved = this.#plan();
    const plan = { ...saved, ...changes, aliases: [...saved.aliases, ...(changes.aliases ?? [])] };
    const names = machines.map(({ host }) => folderNameOf(host));
    this.#checkFree(names, 'install that folder, or delete it to have it made anew');
    const others = this.#machines();
    checkZones([...others, ...machines]);
    return await this.#writeMachines(plan, machines, others);
  }

  /** Replaces the certificates and their private keys in the folders of these hosts; without any, in all. Each keeps its names. */
  async renew(
    hosts: readonly string[],
    added: readonly string[],
    dropped: readonly string[],
  ): Promise<PreparedMachine[]> {
    const plan = this.#plan();
    const changed = (aliases: readonly string[]): string[] =>
      [...new Set([...aliases, ...added])].filter((alias) => !dropped.includes(alias));
    const all = this.#machines();
    const unknown = hosts.find((host) => all.every((machine) => machine.host !== host));
    if (unknown !== undefined || all.length === 0) {
      const message = `${this.#path} has no folder for ${unknown ?? 'any machine'}: make one with --add`;
      throw new CliError('no-such-machine', ExitCode.failed, message);
    }
    const renewed: PreparedMachine[] = [];
    for (const machine of all.filter(({ host }) => hosts.length === 0 || hosts.includes(host))) {
      const aliases = changed(this.#namesIn(machine) ?? plan.aliases).filter((alias) => alias !== machine.host);
      const { cert, key } = await this.#issue(machine.host, aliases);
      for (const [name, text] of Object.entries({ 'key.pem': key, 'cert.pem': cert }))
        replaceFile(join(machine.folder, name), text, modeOf(name));
      renewed.push({ ...machine, expiresAt: expiryOf(cert), aliases });
    }
    if (hosts.length === 0 && added.length + dropped.length > 0)
      replaceFile(
        join(this.#path, PLAN_FILE),
        planText({ ...plan, aliases: changed(plan.aliases) }),
        modeOf(PLAN_FILE),
      );
    return renewed;
  }

  /** Undefined if its certificate is missing or damaged. */
  #namesIn({ folder }: MachineFolder): string[] | undefined {
    return hostsOfCertificate(this.#io.readFileIfExists(join(folder, 'cert.pem')));
  }

  #readKeys(file: string): string {
    const text = savedText(this.#io.readFile(file));
    parseKeys(file, text);
    return text;
  }

  async #writeMachines(
    plan: ClusterPlan,
    machines: readonly Machine[],
    others: readonly Machine[],
  ): Promise<PreparedMachine[]> {
    const keys = this.#readKeys(join(this.#path, 'keys.toml'));
    const written: PreparedMachine[] = [];
    for (const machine of machines) {
      const aliases = [...new Set(plan.aliases)].filter((alias) => alias !== machine.host);
      const { cert, key } = await this.#issue(machine.host, aliases);
      const folder = join(this.#path, folderNameOf(machine.host));
      createFiles(folder, {
        'memdb.toml': configText(plan, machine, others),
        'keys.toml': keys,
        'key.pem': key,
        'cert.pem': cert,
        'ca.pem': this.#read('ca.pem'),
      } satisfies Record<MachineFile, string>);
      written.push({ ...machine, folder, expiresAt: expiryOf(cert), aliases });
    }
    return written;
  }

  async #issue(host: string, aliases: readonly string[]): Promise<CertifiedKey> {
    const authority = { cert: this.#read('ca.pem'), key: this.#read('ca.key') };
    try {
      return await issueCertificate(authority, [host, ...aliases], this.#io.nowMs());
    } catch (error) {
      const message = `the authority in ${this.#path} (ca.pem and ca.key) cannot sign: ${messageOf(error)}`;
      throw new CliError('authority-unusable', ExitCode.failed, message, error);
    }
  }

  #machines(): MachineFolder[] {
    return namesIn(this.#path)
      .map((name) => join(this.#path, name))
      .filter((folder) => namesIn(folder).includes('memdb.toml'))
      .sort()
      .map((folder) => {
        const { advertise, zone } = configIn(folder, this.#io).config.node;
        return { host: advertise.host, zone, folder };
      });
  }

  #plan(): ClusterPlan {
    const text = Buffer.from(this.#io.readFileIfExists(join(this.#path, PLAN_FILE)) ?? []).toString();
    const plan = parsePlan(text);
    if (plan !== undefined) return plan;
    const message = `${join(this.#path, PLAN_FILE)} is missing or damaged: --to must name the folder that memdb init wrote. If that is lost, see docs/reference/tls.md#replace-the-authority`;
    throw new CliError('no-cluster', ExitCode.failed, message);
  }

  #checkFree(names: readonly string[], advice: string): void {
    const taken = namesIn(this.#path).find((name) => names.includes(name));
    if (taken === undefined) return;
    const message = `${join(this.#path, taken)} exists, and nothing is overwritten: ${advice}`;
    throw new CliError('exists', ExitCode.failed, message);
  }

  #read(name: string): string {
    return savedText(this.#io.readFile(join(this.#path, name)));
  }
}

function newKeys(): string {
  const random = new SystemRandom();
  const roles = keyRoles.filter((role) => role !== 'viewer');
  return roles.map((role) => formatKey(generateKey(role, undefined, random))).join('\n');
}

function planText(plan: ClusterPlan): string {
  return `${JSON.stringify(plan, undefined, 2)}\n`;
}

function parsePlan(text: string): ClusterPlan | undefined {
  try {
    const { name, memory, processes, ipv6, founders, aliases } = JSON.parse(text) as Record<keyof ClusterPlan, unknown>;
    if (typeof name !== 'string' || typeof memory !== 'string' || !Array.isArray(founders)) return undefined;
    return {
      name,
      memory,
      processes: typeof processes === 'number' ? processes : 1,
      ipv6: ipv6 === true,
      founders: founders.map(String),
      aliases: Array.isArray(aliases) ? aliases.map(String) : [],
    };
  } catch {
    return undefined;
  }
}

function createFiles(folder: string, files: Readonly<Record<string, string>>): void {
  makeFolder(folder, 0o700);
  for (const [name, text] of Object.entries(files)) createFile(join(folder, name), text, modeOf(name));
}

function expiryOf(cert: string): string {
  return new Date(new X509Certificate(cert).validTo).toISOString();
}

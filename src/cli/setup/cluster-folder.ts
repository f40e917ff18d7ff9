import { X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { formatAddress } from '../../config/address.js';
import type { MemDbConfig } from '../../config/config.js';
import { formatKey, generateKey, keyRoles, parseKeys } from '../../config/key-ring.js';
import { savedText } from '../../config/saved-text.js';
import { namesIn } from '../../platform/disk/file-calls.js';
import { createFile, makeFolder, moveFolder, removeFiles, replaceFile } from '../../platform/disk/setup-files.js';
import { type CertifiedKey, createAuthority, issueCertificate } from '../../platform/network/certificate-authority.js';
import { SystemRandom } from '../../platform/process/system-random.js';
import { CliError, ExitCode, messageOf } from '../../terminal/cli-error.js';
import type { CliIo } from '../../terminal/cli-io.js';
import { withSettings } from './edit-settings.js';
import { founderSettings, foundersOf, refillFounders } from './founders.js';
import { checkZones, folderNameOf, hostsOfCertificate, type Machine } from './machine.js';
import {
  type ClusterPlan,
  commonSettings,
  configIn,
  configOf,
  configText,
  MACHINE_FILES,
  type MachineFile,
  modeOf,
  movedConfigText,
} from './machine-files.js';

const PLAN_FILE = 'init.json';

interface MachineFolder extends Machine {
  readonly folder: string;
}

interface ConfiguredMachine extends MachineFolder {
  /** Of its `memdb.toml`. */
  readonly text: string;
  readonly config: MemDbConfig;
  /** The folder that becomes this machine's. */
  readonly formerFolder?: string;
}

/** What a command has done to the machines' folders. */
export interface FolderChange {
  readonly machines: readonly PreparedMachine[];
  /** The further folders, whose founders or seeds have changed. */
  readonly edited: readonly string[];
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
 * machine. Those folders are the list of the machines, so that deleting one forgets its machine. Every command leaves them able to
 * form the cluster again.
 */
export class ClusterFolder {
  readonly #path: string;
  readonly #io: CliIo;

  constructor(path: string, io: CliIo) {
    this.#path = path;
    this.#io = io;
  }

  /** Writes a new cluster, or a new authority for one that has `keysFile`. Checks all input before it writes the first file. */
  async create(plan: ClusterPlan, machines: readonly Machine[], keysFile?: string): Promise<FolderChange> {
    checkZones(machines);
    const configured = machines.map((machine) => this.#configured(machine, configText(plan, machine, [])));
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
    return { machines: await this.#writeMachines(configured, plan.aliases), edited: [] };
  }

  /** Writes the folders of machines that join the cluster, with the settings that all others were given. `changes` apply to those alone. */
  async add(machines: readonly Machine[], changes: Partial<ClusterPlan>): Promise<FolderChange> {
    const saved = this.#plan();
    const names = machines.map(({ host }) => folderNameOf(host));
    this.#checkFree(names, 'install that folder, or delete it to have it made anew');
    const others = this.#machines();
    checkZones([...others, ...machines]);
    const hosts = [...others, ...machines].map(({ host }) => host);
    const founders = refillFounders(saved.founders, hosts).filter((host) => hosts.includes(host));
    const plan = { ...saved, ...changes, founders, aliases: [...saved.aliases, ...(changes.aliases ?? [])] };
    const added = machines.map((machine) => {
      const text = configText(plan, machine, others);
      return this.#configured(machine, withSettings('memdb init', text, commonSettings(others, text)));
    });
    return await this.#change(saved, others, added, plan.aliases);
  }

  /**
   * Turns the folder of the machine `host` into that of its successor, with its settings, its zone unless the successor has one, and
   * any further files. `changes` apply to the successor alone.
   */
  async replace(host: string, successor: Machine, changes: Partial<ClusterPlan>): Promise<FolderChange> {
    const plan = this.#plan();
    const all = this.#machines();
    const old = this.#find(host, all);
    this.#checkFree([folderNameOf(successor.host)], `if ${successor.host} was added already, use --remove ${host}`);
    const others = all.filter((machine) => machine !== old);
    const machine = { ...successor, zone: successor.zone || old.zone };
    checkZones([...others, machine]);
    const { memory, processes = 1, ipv6 = plan.ipv6 } = changes;
    const size = memory === undefined ? {} : { 'storage.max_memory': memory, 'node.processes': processes };
    const text = movedConfigText(configFileOf(old), old.text, [host, machine], ipv6, new Map(Object.entries(size)));
    const aliases = [...(this.#namesIn(old) ?? plan.aliases), ...(changes.aliases ?? [])];
    const moved = { ...this.#configured(machine, text), formerFolder: old.folder };
    return await this.#change(
      plan,
      others,
      [moved],
      aliases.filter((alias) => alias !== host),
      [host],
    );
  }

  /** Deletes the folders of machines that have left. One with further files than those of `memdb init` keeps these. */
  async remove(hosts: readonly string[]): Promise<FolderChange> {
    const plan = this.#plan();
    const all = this.#machines();
    // A founder's folder may have been deleted by hand.
    for (const host of hosts) if (!plan.founders.includes(host)) this.#find(host, all);
    const others = all.filter(({ host }) => !hosts.includes(host));
    if (others.length === 0) throw new CliError('usage', ExitCode.usage, `${this.#path} would have no machine left`);
    const change = await this.#change(plan, others, [], [], hosts);
    for (const { host, folder } of all) if (hosts.includes(host)) removeFiles(folder, MACHINE_FILES);
    return change;
  }

  /**
   * Writes the folders of the `added` machines, and gives all folders the same founders, which all have a folder. The `gone` hosts leave
   * the seeds. It edits only the folders that need it, and checks all of them before it writes the first file.
   */
  async #change(
    plan: ClusterPlan,
    others: readonly ConfiguredMachine[],
    added: readonly ConfiguredMachine[],
    aliases: readonly string[],
    gone: readonly string[] = [],
  ): Promise<FolderChange> {
    const all = [...others, ...added];
    const founders = refillFounders(
      plan.founders,
      all.map(({ host }) => host),
    );
    const addressOf = ({ config }: ConfiguredMachine): string => formatAddress(config.node.advertise);
    const [own, present] = [foundersOf(all[0].config), all.map(addressOf)];
    const isSound =
      own.every((one) => present.includes(one)) &&
      all.every(({ config }) => `${foundersOf(config)}` === `${own}`) &&
      `${founders}` === `${plan.founders}`;
    const addresses = isSound ? own : founders.flatMap((host) => all.filter((one) => one.host === host).map(addressOf));
    const updated = (machine: ConfiguredMachine): ConfiguredMachine => {
      const { seeds } = machine.config.cluster;
      const kept = seeds.filter(({ host }) => !gone.includes(host));
      if (`${foundersOf(machine.config)}` === `${addresses}` && kept.length === seeds.length) return machine;
      return { ...machine, text: withSettings(configFileOf(machine), machine.text, founderSettings(addresses, kept)) };
    };
    const edited = others.map(updated).filter((machine) => !others.includes(machine));
    const machines = await this.#writeMachines(added.map(updated), aliases);
    for (const machine of edited) replaceFile(configFileOf(machine), machine.text, modeOf('memdb.toml'));
    if (`${founders}` !== `${plan.founders}`) this.#savePlan({ ...plan, founders });
    return { machines, edited: edited.map(({ folder }) => folder) };
  }

  /** Replaces the certificates and their private keys in the folders of these hosts; without any, in all. Each keeps its names. */
  async renew(hosts: readonly string[], added: readonly string[], dropped: readonly string[]): Promise<FolderChange> {
    const plan = this.#plan();
    const changed = (aliases: readonly string[]): string[] =>
      [...new Set([...aliases, ...added])].filter((alias) => !dropped.includes(alias));
    const all = this.#machines();
    for (const host of hosts) this.#find(host, all);
    if (all.length === 0)
      throw new CliError('no-such-machine', ExitCode.failed, `${this.#path} has no machine's folder: --add makes one`);
    const { edited } = await this.#change(plan, all, [], []);
    const renewed: PreparedMachine[] = [];
    for (const machine of all.filter(({ host }) => hosts.length === 0 || hosts.includes(host))) {
      const aliases = changed(this.#namesIn(machine) ?? plan.aliases).filter((alias) => alias !== machine.host);
      const { cert, key } = await this.#issue(machine.host, aliases);
      for (const [name, text] of Object.entries({ 'key.pem': key, 'cert.pem': cert }))
        replaceFile(join(machine.folder, name), text, modeOf(name));
      renewed.push({
        host: machine.host,
        zone: machine.zone,
        folder: machine.folder,
        expiresAt: expiryOf(cert),
        aliases,
      });
    }
    if (hosts.length === 0 && added.length + dropped.length > 0)
      this.#savePlan({ ...this.#plan(), aliases: changed(plan.aliases) });
    return { machines: renewed, edited };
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

  async #writeMachines(machines: readonly ConfiguredMachine[], names: readonly string[]): Promise<PreparedMachine[]> {
    const written: PreparedMachine[] = [];
    for (const { host, zone, folder, text, formerFolder } of machines) {
      const aliases = [...new Set(names)].filter((alias) => alias !== host);
      const { cert, key } = await this.#issue(host, aliases);
      const files: Record<MachineFile, string> = {
        'memdb.toml': text,
        'keys.toml': this.#readKeys(join(this.#path, 'keys.toml')),
        'key.pem': key,
        'cert.pem': cert,
        'ca.pem': this.#read('ca.pem'),
      };
      if (formerFolder === undefined) createFiles(folder, files);
      else {
        moveFolder(formerFolder, folder);
        for (const [name, content] of Object.entries(files)) replaceFile(join(folder, name), content, modeOf(name));
      }
      written.push({ host, zone, folder, expiresAt: expiryOf(cert), aliases });
    }
    return written;
  }

  /** Throws `ConfigError` if the text is invalid. */
  #configured({ host, zone }: Machine, text: string): ConfiguredMachine {
    const folder = join(this.#path, folderNameOf(host));
    return { host, zone, folder, text, config: configOf('memdb init', text, host) };
  }

  #find(host: string, machines: readonly ConfiguredMachine[]): ConfiguredMachine {
    const found = machines.find((machine) => machine.host === host);
    if (found !== undefined) return found;
    const present = machines.map((machine) => machine.host).join(', ') || 'no machine';
    const message = `${this.#path} has no folder for ${host}, but for ${present}: --add makes one`;
    throw new CliError('no-such-machine', ExitCode.failed, message);
  }

  #savePlan(plan: ClusterPlan): void {
    replaceFile(join(this.#path, PLAN_FILE), planText(plan), modeOf(PLAN_FILE));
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

  #machines(): ConfiguredMachine[] {
    return namesIn(this.#path)
      .map((name) => join(this.#path, name))
      .filter((folder) => namesIn(folder).includes('memdb.toml'))
      .sort()
      .map((folder) => {
        const { config } = configIn(folder, this.#io);
        const text = savedText(this.#io.readFile(configFileOf({ folder })));
        return { host: config.node.advertise.host, zone: config.node.zone, folder, text, config };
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

function configFileOf({ folder }: Pick<MachineFolder, 'folder'>): string {
  return join(folder, 'memdb.toml');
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

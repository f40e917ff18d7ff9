import { join } from 'node:path';
import type { MemDbConfig } from '../../config/config.js';
import { savedText } from '../../config/saved-text.js';
import { loadKeys } from '../../daemon/load-keys.js';
import { faultsOfNodeCertificate, loadNodeTls } from '../../daemon/node-tls.js';
import { namesIn } from '../../platform/disk/file-calls.js';
import { backUpFile, makeFolder, type Owner, replaceFile } from '../../platform/disk/setup-files.js';
import { canListenOn, findUser } from '../../platform/this-machine.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { CliIo } from '../../terminal/cli-io.js';
import { withSettings } from './edit-settings.js';
import { founderSettings, foundersOf } from './founders.js';
import { hostsOfCertificate } from './machine.js';
import { configIn, INSTALLED, isSecret, MACHINE_FILES, type MachineFile, modeOf } from './machine-files.js';

/** What has become of the files in `/etc/memdb`. */
export interface Installation {
  readonly installed: readonly MachineFile[];
  /** The files that stay as they are, although the folder has others. */
  readonly kept: readonly MachineFile[];
  /** Whether a `memdb.toml` that stays has got the founders of the folder. */
  readonly hasNewFounders: boolean;
  /** The paths under which replaced files are kept. */
  readonly backups: readonly string[];
  /** The names that the former certificate had, and the new one lacks. */
  readonly lostNames: readonly string[];
}

/**
 * Installs a machine's folder in `/etc/memdb`, after all checks have passed. A machine that trusts the folder's authority
 * already gets only the certificate and what it lacks, since its settings and access keys may have changed since. If it has no data, it
 * also gets the folder's founders, since it may have to form the cluster again.
 */
export async function installFolder(folder: string, io: CliIo): Promise<Installation> {
  const owner = userOfNode();
  const missing = MACHINE_FILES.find((name) => !namesIn(folder).includes(name));
  if (missing !== undefined)
    refuse(`there is no ${join(folder, missing)}: name the folder that memdb init wrote for this machine`);
  const given = (name: MachineFile): Buffer => Buffer.from(io.readFile(join(folder, name)));
  const present = (name: MachineFile): Buffer => Buffer.from(io.readFileIfExists(join(INSTALLED, name)) ?? []);
  const has = (name: MachineFile): boolean => present(name).length > 0;

  const isMember = has('ca.pem') && present('ca.pem').includes(given('ca.pem'));
  const stays = (name: MachineFile): boolean => isMember && has(name) && name !== 'cert.pem' && name !== 'key.pem';
  const { config } = configIn(stays('memdb.toml') ? INSTALLED : folder, io);
  const wanted = configIn(folder, io).config;
  const [own, ofFolder] = [config, wanted].map(({ node }) => node.advertise.host);
  const moved = `${join(INSTALLED, 'memdb.toml')} is for ${own}, and ${folder} for ${ofFolder}. If this machine has a new address, replace it in that file, and install again`;
  await checkFolder(folder, config, io, own === ofFolder ? undefined : moved);
  if (!isMember) {
    checkNoData(config);
    if (has('memdb.toml')) checkNoData(configIn(INSTALLED, io).config);
  }
  const configFile = join(INSTALLED, 'memdb.toml');
  const hasNewFounders = !hasData(config) && `${foundersOf(config)}` !== `${foundersOf(wanted)}`;
  if (hasNewFounders) {
    const settings = founderSettings(foundersOf(wanted), wanted.cluster.seeds);
    replaceFile(configFile, withSettings(configFile, savedText(present('memdb.toml')), settings), modeOf('memdb.toml'));
  }

  const differing = MACHINE_FILES.filter((name) => has(name) && !present(name).equals(given(name)));
  const backups = isMember ? [] : differing.map((name) => backUpFile(join(INSTALLED, name)));
  const installed = MACHINE_FILES.filter((name) => !stays(name));
  const names = hostsOfCertificate(given('cert.pem')) ?? [];
  const lostNames = isMember
    ? (hostsOfCertificate(present('cert.pem')) ?? []).filter((name) => !names.includes(name))
    : [];
  makeFolder(INSTALLED, 0o755);
  for (const name of installed)
    replaceFile(join(INSTALLED, name), given(name), modeOf(name), isSecret(name) ? owner : undefined);
  return { installed, kept: differing.filter(stays), hasNewFounders, backups, lostNames };
}

function userOfNode(): Owner {
  if (process.getuid?.() !== 0) refuse(`only root can install files in ${INSTALLED}: run this with sudo`);
  return findUser('memdb') ?? refuse('there is no user memdb: install the package of MemDB first');
}

/** Throws unless a node with `config` could use the folder's keys and certificate on this machine. `moved` explains a mismatch. */
async function checkFolder(folder: string, config: MemDbConfig, io: CliIo, moved: string | undefined): Promise<void> {
  const { host } = config.node.listen;
  if (!(await canListenOn(host)))
    refuse(
      `this machine does not have the address ${host} (node.listen): ${moved ?? `is ${folder} the folder of another one?`}`,
    );
  loadKeys(join(folder, 'keys.toml'), io);
  const [certFile, keyFile, caFile] = ['cert.pem', 'key.pem', 'ca.pem'].map((name) => join(folder, name));
  const trial = { ...config, tls: { ...config.tls, certFile, keyFile, caFile } };
  const faults = await faultsOfNodeCertificate(trial, loadNodeTls(trial, io), io);
  if (faults.length > 0) refuse([...faults, ...(moved === undefined ? [] : [moved])].join('\n'));
}

function hasData({ node }: MemDbConfig): boolean {
  return namesIn(node.dataDir).some((name) => name !== 'lost+found');
}

function checkNoData(config: MemDbConfig): void {
  if (!hasData(config)) return;
  refuse(
    `${config.node.dataDir} is not empty, and ${INSTALLED} does not trust this folder's authority. If that is a new one for the same cluster, append the folder's ca.pem to ${join(INSTALLED, 'ca.pem')} on every machine first. To give up the node that has run here, stop it, and move that data away`,
  );
}

function refuse(message: string): never {
  throw new CliError('not-installed', ExitCode.failed, message);
}

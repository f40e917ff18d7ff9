import { dirname, join } from 'node:path';
import { formatAddress, parseAddress } from '../../config/address.js';
import type { MemDbConfig } from '../../config/config.js';
import { type LoadedConfig, loadConfig } from '../../config/load-config.js';
import type { CliIo } from '../../terminal/cli-io.js';
import { configSources, defaultConfigFile } from '../../terminal/config-sources.js';
import { type Settings, settingsIn, withSettings } from './edit-settings.js';
import { isAddress, type Machine } from './machine.js';

/** Where a machine's folder is installed. */
export const INSTALLED: string = dirname(defaultConfigFile);

/** The files of a machine's folder. `ca.pem` is installed last, since it marks an installation as complete. */
export const MACHINE_FILES = ['memdb.toml', 'keys.toml', 'key.pem', 'cert.pem', 'ca.pem'] as const;
export type MachineFile = (typeof MACHINE_FILES)[number];

/** The most entries of `cluster.seeds`. */
export const SEEDS_MAX = 64;

/** What the configurations of all machines have in common. */
export interface ClusterPlan {
  readonly name: string;
  /** `storage.max_memory`. */
  readonly memory: string;
  /** `node.processes`. */
  readonly processes: number;
  /** Whether machines with a name listen on IPv6 too. */
  readonly ipv6: boolean;
  /** The hosts that form the cluster. One that has no folder any more keeps a place for a later machine. */
  readonly founders: readonly string[];
  /** The further names and addresses in every certificate. */
  readonly aliases: readonly string[];
}

export function isSecret(file: string): boolean {
  return file === 'keys.toml' || file === 'key.pem' || file === 'ca.key';
}

export function modeOf(file: string): number {
  return isSecret(file) ? 0o600 : 0o644;
}

/** The `memdb.toml` of a machine, with the founders and `others` as seeds. Throws `ConfigError` if a node would. */
export function configText(plan: ClusterPlan, { host, zone }: Machine, others: readonly Machine[]): string {
  const quote = (text: string): string => JSON.stringify(text);
  const at = (host: string, port: number): string => quote(formatAddress({ host, port }));
  const local = listeningHostOf(host, plan.ipv6);
  const seeds = [...new Set([...plan.founders, ...others.map((other) => other.host)])].slice(0, SEEDS_MAX);
  const text = `# The configuration of the node on ${host}, made by \`memdb init\`.
# \`memdb server --print-config\` shows all settings, and \`memdb server --check-config\` checks an edit.

[node]
listen = ${at(local, 10_000)}
advertise = ${at(host, 10_000)}
http = ${at(local, 10_100)}
zone = ${quote(zone)}
processes = ${plan.processes}

[cluster]
name = ${quote(plan.name)}
seeds = [${seeds.map((seed) => at(seed, 10_000)).join(', ')}]
# The first so many seeds form the cluster, once, and only when all of them run.
founders = ${plan.founders.length}

[auth]
keys_file = "${INSTALLED}/keys.toml"

[storage]
max_memory = ${quote(plan.memory)}

[tls]
cert = "${INSTALLED}/cert.pem"
key = "${INSTALLED}/key.pem"
ca = "${INSTALLED}/ca.pem"

[redis]
listen = ${at(local, 6379)}
sentinel_listen = ${at(local, 26_379)}
`;
  configOf('memdb init', text, host);
  return text;
}

/** On its own machine a name often stands for a loopback address, as Debian's /etc/hosts has it. */
function listeningHostOf(host: string, ipv6: boolean): string {
  return isAddress(host) ? host : ipv6 ? '::' : '0.0.0.0';
}

/** The `memdb.toml` of the machine `from`, for the machine `to` that takes its place. All else in it stays, but for `changes`. */
export function movedConfigText(
  file: string,
  text: string,
  [from, to]: readonly [string, Machine],
  ipv6: boolean,
  changes: Settings,
): string {
  const addresses = [...settingsIn(text)].flatMap(([name, value]) => {
    const address = typeof value === 'string' ? parseAddress(value) : undefined;
    const isDialed = name.endsWith('advertise');
    const isOwn = address?.host === from || (!isDialed && address?.host === listeningHostOf(from, ipv6));
    const host = isDialed ? to.host : listeningHostOf(to.host, ipv6);
    return address !== undefined && isOwn ? [[name, formatAddress({ ...address, host })] as const] : [];
  });
  const renamed = text.replace(`the node on ${from},`, `the node on ${to.host},`);
  return withSettings(file, renamed, new Map([...addresses, ['node.zone', to.zone], ...changes]));
}

/** The settings that were added to the configurations of all these machines alike, and that a `generated` one lacks. */
export function commonSettings(
  machines: readonly { readonly host: string; readonly text: string }[],
  generated: string,
): Settings {
  const [own, first, ...others] = [generated, ...machines.map(({ text }) => text)].map(settingsIn);
  const isCommon = (name: string, value: unknown): boolean =>
    others.every((other) => `${other.get(name)}` === `${value}`) &&
    // With a single machine, nothing else tells which of its settings are its own.
    name !== 'node.host' &&
    parseAddress(`${value}`)?.host !== machines[0].host;
  return new Map([...(first ?? [])].filter(([name, value]) => !own.has(name) && isCommon(name, value)));
}

/** Throws `ConfigError` if a node on `host` would. */
export function configOf(file: string, text: string, host: string): MemDbConfig {
  return loadConfig({ file: { name: file, text }, machine: { hostName: host } }).config;
}

/** Reads the `memdb.toml` in a folder as the service would, which does not have this command's environment. */
export function configIn(folder: string, io: CliIo): LoadedConfig {
  return loadConfig({ ...configSources(join(folder, 'memdb.toml'), [], [], io), environment: {} });
}

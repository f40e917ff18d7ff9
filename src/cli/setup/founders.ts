import { type Address, formatAddress } from '../../config/address.js';
import type { MemDbConfig } from '../../config/config.js';
import type { Settings } from './edit-settings.js';
import { SEEDS_MAX } from './machine-files.js';

/** Keeps the founders in the machines' folders such that those folders can form the cluster again. */

/**
 * Gives the place of each founder that is not among `hosts` to the first of them that is no founder yet. One whose place nobody can take
 * stays at the end, for a later machine. So a new machine is the only founder only if there is no other, and forms no second cluster.
 */
export function refillFounders(founders: readonly string[], hosts: readonly string[]): string[] {
  const present = founders.filter((host) => hosts.includes(host));
  const gone = founders.filter((host) => !hosts.includes(host));
  return [...present, ...hosts.filter((host) => !founders.includes(host)), ...gone].slice(0, founders.length);
}

/** The addresses of those that form a cluster by this configuration. */
export function foundersOf({ cluster: { seeds, founders } }: MemDbConfig): string[] {
  return seeds.slice(0, founders).map(formatAddress);
}

/** The settings that make `founders` the first seeds. The further `seeds` follow them. */
export function founderSettings(founders: readonly string[], seeds: readonly Address[]): Settings {
  return new Map<string, string[] | number>([
    ['cluster.seeds', [...new Set([...founders, ...seeds.map(formatAddress)])].slice(0, SEEDS_MAX)],
    ['cluster.founders', founders.length],
  ]);
}

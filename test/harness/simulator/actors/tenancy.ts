import { keyPrefixOf, Removal, type WireApplication } from '@memdb/protocol';
import { keysOfApplication } from '../../../../src/config/application-keys.js';
import { TEST_KEYS, testUuid } from '../../support/test-keys.js';

/** Where a client works: the beginning of its names, and its access key. */
export interface Tenancy {
  readonly prefix: string;
  readonly key: { readonly id: string; readonly secret: Uint8Array };
}

export const BARE_CLUSTER: Tenancy = { prefix: '', key: TEST_KEYS.client };

const ROOMY_BYTES: number = 2 ** 30;

export function roomyApplication(name: string, first: number, count: number): WireApplication {
  const salts = [testUuid(first)];
  return { name, first, count, limitBytes: ROOMY_BYTES, eviction: 'noeviction', salts, removal: Removal.none };
}

/** Has the plain keys, serial keys and counters of a load. */
export const OF_KEYS: WireApplication = roomyApplication('load', 100, 1);
/** Has its collections, locks and atomic databases, whose names and numbers are the same in every run. */
export const OF_COMMANDS: WireApplication = roomyApplication('redis', 16, 16);
export const NEIGHBOUR: WireApplication = roomyApplication('neighbour', 101, 1);

export function tenancyOf(owner: WireApplication): Tenancy {
  const [{ id, secret }] = keysOfApplication(TEST_KEYS.apps.secret, owner);
  return { prefix: keyPrefixOf(owner.name), key: { id, secret } };
}

/** Whether a key is one that `LoadApplications` writes, and judges itself. */
export function isFillerKey(key: string): boolean {
  return key.startsWith(keyPrefixOf(NEIGHBOUR.name)) || key.startsWith(`${keyPrefixOf(OF_KEYS.name)}brief:`);
}

import { KeyRing } from '../../../src/config/key-ring.js';
import type { NodeKeys } from '../../../src/node/options.js';

/** The shared keys of test clusters. */
export const TEST_KEYS: Readonly<Record<'client' | 'node' | 'admin' | 'apps', { id: string; secret: Uint8Array }>> = {
  client: { id: 'app', secret: new Uint8Array(32).fill(1) },
  node: { id: 'peers', secret: new Uint8Array(32).fill(2) },
  admin: { id: 'ops', secret: new Uint8Array(32).fill(3) },
  apps: { id: 'root', secret: new Uint8Array(32).fill(9) },
};

export const TEST_NODE_KEYS: NodeKeys = {
  secret: (role, id) => (role !== 'viewer' && TEST_KEYS[role].id === id ? TEST_KEYS[role].secret : undefined),
  preferred: (role) => (role === 'viewer' ? undefined : TEST_KEYS[role]),
  rights: () => undefined,
  all: () => [],
  report: () => undefined,
};

/** The same keys as a keys file holds them. */
export function testKeyRing(): KeyRing {
  return new KeyRing((['client', 'node', 'admin'] as const).map((role) => ({ ...TEST_KEYS[role], role })));
}

/** A distinct UUID for each number, for a node that is the only process of its server. */
export function testUuid(server: number): string {
  return `00000000-0000-4000-8000-${String(server).padStart(12, '0')}`;
}

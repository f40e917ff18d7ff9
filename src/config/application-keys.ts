import { createHmac } from 'node:crypto';
import { isRestoring, type WireApplication } from '@memdb/protocol';
import { openCountOf } from '@memdb/protocol/internal';
import { keyIdOfApplication } from '../model/key-owner.js';
import { Rights } from '../model/rights.js';
import type { SharedKey } from './key-ring.js';

/** The access keys of an application, the newest last. `root` is the secret of the key of role `apps`. */
export function keysOfApplication(root: Uint8Array, application: WireApplication): SharedKey[] {
  if (isRestoring(application)) return [];
  const { name, first, salts } = application;
  return salts.map((salt) => {
    const id = keyIdOfApplication(name, salt);
    const secret = createHmac('sha256', root).update(`memdb application ${name} ${salt}`).digest();
    const rights = new Rights(id, { application: name, atomicFrom: first, atomicCount: openCountOf(application) });
    return { id, role: 'client', secret, rights };
  });
}

export function digestOfRoot(root: Uint8Array): string {
  return createHmac('sha256', root).update('memdb root digest').digest('hex').slice(0, 16);
}

/** The access keys of all applications. They are derived again only when the root secret or the applications change. */
export class ApplicationKeys {
  #root: Uint8Array | undefined;
  #applications: readonly WireApplication[] | undefined;
  #keys: readonly SharedKey[] = [];

  of(root: Uint8Array | undefined, applications: readonly WireApplication[] | undefined): readonly SharedKey[] {
    if (root === this.#root && applications === this.#applications) return this.#keys;
    this.#root = root;
    this.#applications = applications;
    this.#keys = (root && applications?.flatMap((application) => keysOfApplication(root, application))) ?? [];
    return this.#keys;
  }
}

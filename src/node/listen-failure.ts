import type { Address } from '../ports/transport.js';

/** The node cannot listen on an address that a setting names. */
export class ListenFailure extends Error {
  readonly setting: 'node.listen' | 'redis.listen' | 'redis.sentinel_listen' | 'redis.cluster_listen';
  readonly address: Address;

  constructor(setting: ListenFailure['setting'], address: Address, cause: Error) {
    super(`cannot listen on ${address.host}:${address.port} (${setting}): ${cause.message}`, { cause });
    this.setting = setting;
    this.address = address;
  }
}

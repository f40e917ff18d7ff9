import type { ChangesBatch, Space, WatchEvent } from '@memdb/client';

/** What a follower keeps of the keys with a prefix. */
export class SpaceCopy {
  readonly prefix: string;
  readonly keys: Map<string, string> = new Map();
  /** All that it has stored, the oldest first. */
  readonly tokens: string[] = [];

  constructor(prefix = '') {
    this.prefix = prefix;
  }

  /** Stores no token. */
  apply({ cleared, puts }: ChangesBatch): void {
    for (const { after, before } of cleared)
      for (const name of this.keys.keys())
        if ((after === undefined || name > after) && (before === undefined || name < before)) this.keys.delete(name);
    for (const { key, value = '' } of puts) this.keys.set(key, value);
  }

  applyEvent(event: WatchEvent): void {
    if (event.kind === 'gap') this.keys.clear();
    else if (event.kind === 'delete') this.keys.delete(event.key);
    else if (event.key !== undefined) this.keys.set(event.key, event.value ?? '');
  }

  async catchUp(space: Space, options = {}): Promise<void> {
    for await (const batch of space.changes({ ...options, prefix: this.prefix, since: this.tokens.at(-1) })) {
      this.apply(batch);
      this.tokens.push(batch.token);
    }
  }

  /** Names a key in which it differs from the space, if there is one. */
  async differenceFrom(space: Space, options = {}): Promise<string | undefined> {
    const rows = await Array.fromAsync(space.range({ ...options, prefix: this.prefix }));
    const held = new Map(rows.map(({ key, value = '' }) => [key, value]));
    return [...held.keys(), ...this.keys.keys()].find((name) => held.get(name) !== this.keys.get(name));
  }
}

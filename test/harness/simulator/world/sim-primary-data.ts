import { byteText, textBytes } from '@memdb/protocol';
import type { WritableValue } from '../../../../src/rdb/write-value.js';

/** A key of the simulated Redis: a string, a list, or the fields of a hash. */
export interface SourceKey {
  value: string | string[] | Map<string, string>;
  expiresAtMs?: number | undefined;
}

export type SourceReply = string | number | null | Error | readonly SourceReply[];

/** The keys of a simulated Redis, with the few commands that its writers use. `REVERSE` stands for one that MemDB lacks. */
export class SourceData {
  readonly keys: Map<string, SourceKey> = new Map();

  copy(): SourceData {
    const copy = new SourceData();
    for (const [name, key] of this.keys) copy.keys.set(name, structuredClone(key));
    return copy;
  }

  /** The commands of a copy by `SCAN`; undefined for others. */
  read([name, key, ...given]: readonly string[], nowMs: number): SourceReply | undefined {
    const found = this.keys.get(key);
    const value = found?.value;
    const type = found === undefined ? 'none' : writableOf(found).type;
    const ofType = (wanted: string, reply: () => SourceReply): SourceReply =>
      type === wanted || type === 'none' ? reply() : new Error('WRONGTYPE');
    switch (name) {
      case 'scan': {
        const prefix = given[0] === 'match' ? given[1].slice(0, -1) : '';
        const page = [...this.keys.keys()]
          .filter((one) => one > key && one.startsWith(prefix))
          .sort()
          .slice(0, 25);
        return [page.at(-1) ?? '0', page];
      }
      case 'exists':
        return Number(found !== undefined);
      case 'type':
        return type;
      case 'pttl':
        return found === undefined ? -2 : found.expiresAtMs === undefined ? -1 : Math.max(0, found.expiresAtMs - nowMs);
      case 'strlen':
        return ofType('string', () => `${value ?? ''}`.length);
      case 'get':
        return ofType('string', () => (value as string) ?? null);
      case 'lrange':
        return ofType('list', () => ((value as string[]) ?? []).slice(Number(given[0]), Number(given[1]) + 1));
      case 'hscan':
        return ofType('hash', () => ['0', [...((value as Map<string, string>) ?? [])].flat()]);
      case 'config':
      case 'hpexpiretime':
      case 'memory':
      case 'function':
        return new Error('ERR unknown command');
      default:
        return undefined;
    }
  }

  /** Returns false if the command had no effect. Redis does not send such a one to its replicas. */
  run([name, key, ...given]: readonly string[]): boolean {
    const { keys } = this;
    const found = keys.get(key);
    const list = Array.isArray(found?.value) ? found.value : [];
    switch (name) {
      case 'set':
        keys.set(key, { value: given[0], expiresAtMs: given[1] === 'pxat' ? Number(given[2]) : undefined });
        return true;
      case 'incrby':
        keys.set(key, { ...found, value: `${Number(found?.value ?? 0) + Number(given[0])}` });
        return true;
      case 'hincrby': {
        const fields = found?.value instanceof Map ? found.value : new Map<string, string>();
        keys.set(key, {
          ...found,
          value: fields.set(given[0], `${Number(fields.get(given[0]) ?? 0) + Number(given[1])}`),
        });
        return true;
      }
      case 'rpush':
        keys.set(key, { ...found, value: [...list, ...given] });
        return true;
      case 'lpop':
        list.shift();
        if (list.length === 0) keys.delete(key);
        return found !== undefined;
      case 'lmove': {
        // A list that is rotated keeps its expiry.
        return list.length > 0 && this.run(['rpush', given[0], list[0]]) && this.run(['lpop', key]);
      }
      case 'reverse':
        return list.reverse().length > 0;
      case 'rename':
        if (found !== undefined) keys.set(given[0], found);
        return keys.delete(key);
      case 'pexpireat':
        if (found !== undefined) found.expiresAtMs = Number(given[0]);
        return found !== undefined;
      case 'del':
        return keys.delete(key);
      default:
        keys.clear();
        return name === 'flushdb';
    }
  }
}

export function writableOf({ value }: SourceKey): WritableValue {
  if (typeof value === 'string') return { type: 'string', value: textBytes(value) };
  return value instanceof Map
    ? { type: 'hash', elements: [...value] }
    : { type: 'list', elements: value.map((one) => [one]) };
}

/** The same text for equal values, however they were read. */
export function valueText(value: WritableValue): string {
  if (value.type === 'string') return byteText(value.value);
  const words = value.elements.map((element) => element.join('='));
  return `${value.type} ${value.type === 'list' ? words : words.sort()}`;
}

import { byteText, type Message, textBytes } from '@memdb/protocol';
import { type Rights, rangeOf } from './rights.js';

/**
 * Channels of the same name in different spaces have nothing to do with each other (PROTOCOL.md, "Messages"). Between nodes, the
 * name of a channel or pattern stands behind a prefix that tells its space. Names have one character for each byte.
 */

const MARK = '\xffch';
const PREFIX_LENGTH: number = MARK.length + 1;

/** The access key's `atomic_from`; 0 for all keys that have none. */
export function channelSpaceOf(rights: Rights | undefined): number {
  return rangeOf(rights).first;
}

/** In space 0 only a name that looks like one of another space gets a prefix. */
export function nameInSpace(space: number, name: string): string {
  return space === 0 && !name.startsWith(MARK) ? name : MARK + String.fromCharCode(space) + name;
}

export function messageInSpace(space: number, message: Message): Message {
  if (space === 0 && message.channel[0] !== MARK.charCodeAt(0)) return message;
  return { ...message, channel: textBytes(nameInSpace(space, byteText(message.channel))) };
}

export function spaceOfName(prefixed: string): number {
  return prefixed.startsWith(MARK) ? prefixed.charCodeAt(MARK.length) : 0;
}

/** The name as its clients know it. */
export function withoutSpace(prefixed: string): string {
  return prefixed.startsWith(MARK) ? prefixed.slice(PREFIX_LENGTH) : prefixed;
}

export function channelWithoutSpace({ channel }: Message): Uint8Array {
  return channel[0] === MARK.charCodeAt(0) ? textBytes(withoutSpace(byteText(channel))) : channel;
}

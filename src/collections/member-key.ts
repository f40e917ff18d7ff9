/** The key of a member in the tree. Its hash is FNV-1a, which is part of the log's format. Hot path. */
export function memberKey(member: string): string {
  return hashText(memberHash(member)) + member;
}

export function memberHash(member: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < member.length; at++) hash = Math.imul(hash ^ member.charCodeAt(at), 0x01000193);
  return hash;
}

/** Like `memberHash`, of `bytes[from, to)`. */
export function memberHashAt(bytes: Uint8Array, from: number, to: number): number {
  let hash = 0x811c9dc5;
  for (let at = from; at < to; at++) hash = Math.imul(hash ^ bytes[at], 0x01000193);
  return hash;
}

export function hashText(hash: number): string {
  return String.fromCharCode(hash >>> 24, (hash >>> 16) & 255, (hash >>> 8) & 255, hash & 255);
}

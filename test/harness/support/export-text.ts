/** The text of an export without the member that names its cluster. */
export function withoutOrigin(text: string | Uint8Array): string {
  return `${Buffer.from(text)}`.replace(/,"(origin:[\w-]*:\d+|export:begins|export:ends)":null/g, '');
}

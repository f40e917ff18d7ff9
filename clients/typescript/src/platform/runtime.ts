/** False in Bun and Deno. */
export const IS_NODE: boolean = !('bun' in process.versions || 'deno' in process.versions);

/** The rule for cluster, zone and host names in words, for error messages of the form "a host must be …". */
export const PLACE_NAME_RULE = '1 to 63 letters, digits, ".", "_" or "-", the first a letter or digit';
/** Matches a valid name of a cluster, zone or host. */
export const PLACE_NAME: RegExp = /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/;

/** A node's location. */
interface Place {
  readonly zone: string;
  readonly host: string;
}

/**
 * Validates a node's zone and host names: returns an error message, or undefined if both are valid. A name that the
 * cluster already uses is always accepted.
 */
export function zoneOrHostNameError(
  { nodes }: { readonly nodes: readonly Place[] },
  zone: string,
  host: string,
): string | undefined {
  if (zone !== '' && !PLACE_NAME.test(zone) && nodes.every((node) => node.zone !== zone)) {
    return `a zone must be empty, or ${PLACE_NAME_RULE}`;
  }
  const isHost = PLACE_NAME.test(host) || nodes.some((node) => node.host === host);
  return isHost ? undefined : `a host must be ${PLACE_NAME_RULE}`;
}

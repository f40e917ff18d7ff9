/** The rule for cluster and zone names in words, for error messages of the form "a zone must be …". */
export const LOCATION_NAME_RULE_TEXT = '1 to 63 letters, digits, ".", "_" or "-", the first a letter or digit';
/** Matches a valid name of a cluster or zone. */
export const LOCATION_NAME_PATTERN: RegExp = /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/;
/** The name of a host may be as long as a DNS name, as that of a Kubernetes node is. */
export const HOST_NAME_RULE_TEXT = '1 to 253 letters, digits, ".", "_" or "-", the first a letter or digit';
export const HOST_NAME_PATTERN: RegExp = /^[A-Za-z0-9][A-Za-z0-9._-]{0,252}$/;

/** A node's location. */
interface NodeLocation {
  readonly zone: string;
  readonly host: string;
}

/**
 * Validates a node's zone and host names: returns an error message, or undefined if both are valid. A name that the
 * cluster already uses is always accepted.
 */
export function zoneOrHostNameError(
  { nodes }: { readonly nodes: readonly NodeLocation[] },
  zone: string,
  host: string,
): string | undefined {
  if (zone !== '' && !LOCATION_NAME_PATTERN.test(zone) && nodes.every((node) => node.zone !== zone)) {
    return `a zone must be empty, or ${LOCATION_NAME_RULE_TEXT}`;
  }
  const isHost = HOST_NAME_PATTERN.test(host) || nodes.some((node) => node.host === host);
  return isHost ? undefined : `a host must be ${HOST_NAME_RULE_TEXT}`;
}

/** What `PLACE_NAME` matches, to end the sentence "… must be". */
export const PLACE_NAME_RULE = '1 to 63 letters, digits, ".", "_" or "-", the first a letter or digit';
/** Names of clusters, zones and hosts. */
export const PLACE_NAME: RegExp = /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/;

/** A node's location. */
interface Place {
  readonly zone: string;
  readonly host: string;
}

/** Why a node cannot have this zone and host; undefined if it can. Names that the cluster already has stay valid. */
export function placeRefusal(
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

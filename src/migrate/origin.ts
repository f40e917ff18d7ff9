/** The cluster that data comes from. */
export interface Origin {
  readonly clusterId: string;
  /** A Lamport counter above all fencing tokens that this cluster has given out, or will soon. */
  readonly stamp: number;
}

/** An export holds its origin in the name of a member, since older imports ignore only a member that is null. */
export function memberOfOrigin({ clusterId, stamp }: Origin): Record<string, null> {
  return { [`origin:${clusterId}:${stamp}`]: null };
}

export function originOfMember(name: string): Origin | undefined {
  const [, clusterId, stamp] = /^origin:([\da-f-]+):(\d{1,16})$/.exec(name) ?? [];
  return clusterId === undefined ? undefined : { clusterId, stamp: Number(stamp) };
}

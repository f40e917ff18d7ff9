import { type BodyReader, BodyWriter, isAtomicDatabase } from '@memdb/protocol';

export const DiskState = {
  working: 0,
  /** The log has run out of prepared files, and makes the next one. */
  preparing: 1,
  hung: 2,
  /** A sync takes unusually long, but does not count as hung yet. */
  stalled: 3,
  /** A sync will soon count as stalled, or would already if other disks were quicker. */
  slow: 4,
} as const;

/** What a node says of itself, in the frame `vitals`. */
export interface HealthReport {
  readonly generation: number;
  readonly number: number;
  readonly disk: number;
  /** Whether its event loop has stood still again and again lately, as when it is short of CPU. */
  readonly isBusy: boolean;
  /** The members that it cannot dial, or that do not answer it. */
  readonly unreached: readonly number[];
  /** The busy atomic databases for which it proposes, and whether it would take further ones. */
  readonly databases: readonly number[];
  readonly takesDatabases: boolean;
  /** The members to which its link is long or stalls, with the round trip. */
  readonly roundTrips: readonly (readonly [member: number, ms: number])[] | undefined;
}

export function encodeReport({
  generation,
  number,
  disk,
  isBusy,
  roundTrips = [],
  ...report
}: HealthReport): Uint8Array {
  const body = new BodyWriter().u32(generation).u32(number).u8(disk).flag(isBusy).u16(report.unreached.length);
  for (const member of report.unreached) body.u16(member);
  body.flag(report.takesDatabases).u8(report.databases.length);
  for (const database of report.databases) body.u8(database);
  for (const field of [roundTrips.length, ...roundTrips.flat()]) body.u16(field);
  return body.finish();
}

/** Throws `ProtocolError`. */
export function decodeReport(body: BodyReader): HealthReport {
  const [generation, number, disk] = [body.u32('generation'), body.u32('number'), body.u8('disk')];
  const isBusy = body.flag('busy');
  const unreached = Array.from({ length: body.u16('count') }, () => body.u16('member'));
  const takesDatabases = body.flag('takes databases');
  const databases = Array.from({ length: body.u8('count') }, () => body.u8('database'));
  if (!databases.every(isAtomicDatabase)) body.fail('a database that is not atomic');
  const roundTrip = () => [body.u16('member'), body.u16('round trip')] as const;
  const roundTrips = body.at === body.end ? undefined : Array.from({ length: body.u16('count') }, roundTrip);
  return { generation, number, disk, isBusy, unreached, databases, takesDatabases, roundTrips };
}

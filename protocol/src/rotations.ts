import type { ApplicationsReport } from './applications.js';

/** The salt of a rotation's secret tells when the rotation began (docs/design/applications.md). To a node it is a UUID like any other. */

const TIMED_SALT = /^[\da-f]{8}-0000-00([\da-f]{2}-[\da-f]{4}-[\da-f]{2})/;
/** A rotation that is open for longer has probably been forgotten. */
const OPEN_MS_MAX = 24 * 60 * 60_000;

/** The same salt with the time in its middle. Its first eight and its last ten digits stay. */
export function withRotationTime(salt: string, wallMs: number): string {
  const seconds = Math.floor(wallMs / 1000)
    .toString(16)
    .padStart(8, '0');
  return `${salt.slice(0, 8)}-0000-00${seconds.slice(0, 2)}-${seconds.slice(2, 6)}-${seconds.slice(6)}${salt.slice(-10)}`;
}

/** Undefined for a salt that is all random, as are those of a new application and of a rotation by release 0.9.0. */
export function rotationTimeOf(salt: string): number | undefined {
  const digits = TIMED_SALT.exec(salt)?.[1];
  return digits === undefined ? undefined : 1000 * Number.parseInt(digits.replaceAll('-', ''), 16);
}

/** Such as "the rotation of shop has been open since 2027-01-31T09:05:00Z". `salt` is that of the newer secret. */
export function openRotationText(name: string, salt: string): string {
  const begunAtMs = rotationTimeOf(salt);
  const since = begunAtMs === undefined ? '' : ` since ${new Date(begunAtMs).toISOString().replace('.000', '')}`;
  return `the rotation of ${name} has been open${since || ' for an unknown time'}`;
}

/** A warning for each rotation that has been open for a day or an unknown time, by the newest report and its node's clock. */
export function openRotationWarnings(
  nodes: readonly {
    readonly wallMs?: number | undefined;
    readonly applications?: Partial<Pick<ApplicationsReport, 'revision' | 'all'>> | undefined;
  }[],
): string[] {
  const [{ applications, wallMs = 0 } = {}] = nodes.toSorted(
    (one, other) => (other.applications?.revision ?? 0) - (one.applications?.revision ?? 0),
  );
  return (applications?.all ?? []).flatMap(({ name, salts: [, salt] }) =>
    salt === undefined || wallMs - (rotationTimeOf(salt) ?? 0) < OPEN_MS_MAX
      ? []
      : `${openRotationText(name, salt)}, so its earlier secret still works: end that with memdb app rotate ${name} --finish`,
  );
}

import { isWildcard } from '../../config/address.js';
import { LOCATION_NAME_PATTERN, LOCATION_NAME_RULE_TEXT } from '../../model/place-name.js';
import { namesOfCertificate } from '../../platform/network/certificate-checks.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';

/** A machine of a cluster. */
export interface Machine {
  /** The address or name that others dial, in its canonical form and without brackets. */
  readonly host: string;
  /** Empty in a cluster without zones. */
  readonly zone: string;
}

const DNS_NAME = /^(?=.{1,253}$)[a-z0-9][\w-]{0,62}(\.[a-z0-9][\w-]{0,62})*$/;

/** Reads the machines of a command line: `HOST` or `HOST=ZONE`, in separate words or with commas between them. */
export function parseMachines(words: readonly string[]): Machine[] {
  const machines = words.flatMap((word) => word.split(/[\s,]+/).filter(Boolean)).map(parseMachine);
  const folders = machines.map(({ host }) => folderNameOf(host));
  const twice = machines.find((_, at) => folders.indexOf(folders[at]) !== at);
  if (twice !== undefined) refuse(`${twice.host} is named twice`);
  return machines;
}

/** Reads the value of `--replace`: `OLD=NEW` or `OLD=NEW=ZONE`. */
export function parseReplacement(text: string): readonly [old: string, successor: Machine] {
  const [old, successor] = text.split(/=(.*)/s);
  if (successor === undefined) refuse('--replace takes the old and the new machine, as in 10.0.0.3=10.0.0.5');
  const [host, machine] = [parseHost(old), parseMachine(successor)];
  if (host === machine.host)
    refuse(`a new machine at the address ${host} needs no new folder: install the one that is there`);
  return [host, machine];
}

/** Reads the value of `--alias`, in which commas part several. A name may begin with `*.`. */
export function parseAliases(text: string, earlier: readonly string[] = []): string[] {
  const parse = (word: string): string => (word.startsWith('*.') ? `*.${parseHost(word.slice(2))}` : parseHost(word));
  return [
    ...earlier,
    ...text
      .split(/[\s,]+/)
      .filter(Boolean)
      .map(parse),
  ];
}

/** The names and addresses in a certificate, in their canonical form. Undefined if it is missing or damaged. */
export function hostsOfCertificate(pem: Uint8Array = new Uint8Array(0)): string[] | undefined {
  try {
    return namesOfCertificate(Buffer.from(pem)).map((name) =>
      name.includes(':') ? parseHost(name) : name.toLowerCase(),
    );
  } catch {
    return undefined;
  }
}

/** Throws unless all machines have a zone, or none. One that was forgotten would be a zone of its own. */
export function checkZones(machines: readonly Machine[]): void {
  const [zoned, other] = [machines.find(({ zone }) => zone !== ''), machines.find(({ zone }) => zone === '')];
  if (zoned !== undefined && other !== undefined)
    refuse(`${zoned.host} has a zone, and ${other.host} has none: write HOST=ZONE for every machine, or for none`);
}

/** The name of a machine's folder. It has no colon, which `scp` and `rsync` would take for the end of a host. */
export function folderNameOf(host: string): string {
  return host.replaceAll(':', '_');
}

/** Whether a canonical host is an IP address. */
export function isAddress(host: string): boolean {
  return /:|^[\d.]+$/.test(host);
}

function parseMachine(text: string): Machine {
  const [host, ...rest] = text.split('=');
  const zone = rest.join('=');
  if (rest.length > 0 && !LOCATION_NAME_PATTERN.test(zone))
    refuse(`the zone in "${text}" must be ${LOCATION_NAME_RULE_TEXT}`);
  return { host: parseHost(host), zone };
}

function parseHost(text: string): string {
  if (/^(\[.*\]|[^:]+):\d+$/.test(text)) refuse(`leave out the port in "${text}": all machines use the usual ports`);
  if (text.includes('%')) refuse(`"${text}" names an interface of one machine: use an address that all can dial`);
  const bare = text.replace(/^\[(.*)\]$/, '$1').replace(/\.$/, '');
  const hasColon = bare.includes(':');
  const url = `http://${hasColon ? `[${bare}]` : bare}`;
  const host = !/[/\\@?#]/.test(bare) && URL.canParse(url) ? new URL(url).hostname.replace(/[[\]]/g, '') : '';
  // A URL would take the typing errors 10.0.1 and 10.0.0.010 for 10.0.0.1 and 10.0.0.8.
  if (!(isAddress(host) ? hasColon || host === bare : DNS_NAME.test(host)))
    refuse(`"${text}" is no address or name of a machine, such as 10.0.0.1, fd00::1, db1.example or 10.0.0.1=ZONE`);
  if (isWildcard(host)) refuse(`${text} cannot be dialed: give the address at which others reach the machine`);
  return host;
}

function refuse(message: string): never {
  throw new CliError('usage', ExitCode.usage, message);
}

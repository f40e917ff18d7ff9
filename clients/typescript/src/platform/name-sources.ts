import type { LookupAddress } from 'node:dns';
import { isIP } from 'node:net';

/** The text of a file; undefined if it cannot be read. */
export type ReadText = (path: string) => string | undefined;

/** The words of each line of a configuration file, without its comments. */
function linesOf(text = ''): string[][] {
  return text.split('\n').map((line) => line.replace(/[#;].*/, '').match(/\S+/g) ?? []);
}

/** Whether the C library of Linux would ask `/etc/hosts`, then DNS, and nothing else, such as multicast DNS. */
export function usesOnlyHostsAndDns(read: ReadText): boolean {
  const sources = linesOf(read('/etc/nsswitch.conf')).find(([database]) => database?.startsWith('hosts'));
  return read('/etc/resolv.conf') !== undefined && (sources === undefined || sources.join(' ') === 'hosts: files dns');
}

export function addressesInHosts(name: string, read: ReadText): LookupAddress[] {
  const wanted = name.toLowerCase();
  return linesOf(read('/etc/hosts')?.toLowerCase())
    .filter(([address = '', ...names]) => names.includes(wanted) && isIP(address) !== 0)
    .map(([address = '']) => ({ address, family: isIP(address) }));
}

/**
 * The names to ask DNS for, in the order of resolv.conf(5). A name that already ends in a search domain of two labels or
 * more is taken as complete. So the name of a missing pod costs one question, which never leaves its Kubernetes.
 */
export function namesToAsk(name: string, read: ReadText, ownHostName: string): string[] {
  if (name.endsWith('.')) return [name];
  const lines = linesOf(read('/etc/resolv.conf'));
  const search = lines.filter(([key]) => key === 'search' || key === 'domain').at(-1);
  const domains = (search?.slice(1) ?? [ownHostName.replace(/^[^.]*\.?/, '')])
    .map((domain) => domain.toLowerCase().replace(/\.$/, ''))
    .filter((domain) => domain !== '');
  if (domains.some((domain) => domain.includes('.') && name.toLowerCase().endsWith(`.${domain}`))) return [name];
  const options = lines.filter(([key]) => key === 'options').flat();
  const dotsMin = Number(/.*\bndots:(\d+)/.exec(options.join(' '))?.[1] ?? 1);
  const searched = domains.map((domain) => `${name}.${domain}`);
  return name.split('.').length > dotsMin ? [name, ...searched] : [...searched, name];
}

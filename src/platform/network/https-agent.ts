import type { Agent as HttpAgent } from 'node:http';
import { Agent } from 'node:https';
import { BlockList, isIP, type Socket } from 'node:net';
import { connect } from 'node:tls';
import { HttpsProxyAgent } from 'https-proxy-agent';
import { checkHost } from './host-check.js';

/**
 * An agent that trusts `ca`, and goes through the proxy of `HTTPS_PROXY` to all hosts but those of `NO_PROXY`. Undefined
 * if there is neither an authority nor a proxy.
 */
export function httpsAgentFor(environment: NodeJS.ProcessEnv, ca: Buffer | undefined): HttpAgent | undefined {
  const text = (environment.https_proxy || environment.HTTPS_PROXY)?.trim();
  const exempt = environment.no_proxy || environment.NO_PROXY || '';
  if (!text || exempt.trim() === '*') return ca && new Agent({ keepAlive: true, ca, checkServerIdentity: checkHost });
  const url = text.includes('://') ? text : `http://${text}`;
  // The text is not quoted, since it may have a password.
  if (!/^https?:/i.test(url) || !URL.canParse(url))
    throw new Error('HTTPS_PROXY must be a URL such as http://proxy:3128; NO_PROXY=* ignores it');
  return new TunnelAgent(url, exempt, ca);
}

class TunnelAgent extends HttpsProxyAgent<string> {
  readonly #exempt: string;
  readonly #ca: Buffer | undefined;

  constructor(url: string, exempt: string, ca: Buffer | undefined) {
    super(url, { keepAlive: true, ca });
    this.#exempt = exempt;
    this.#ca = ca;
  }

  override async connect(...[request, options]: Parameters<HttpsProxyAgent<string>['connect']>): Promise<Socket> {
    const { host = '', port } = options;
    const target = { host, port, ca: this.#ca, ...(isIP(host) === 0 && { servername: host }) };
    if (isExemptFromProxy(this.#exempt, host, port)) return connect({ ...target, checkServerIdentity: checkHost });
    let status = 0;
    request.once('proxyConnect', ({ statusCode }: { statusCode: number }) => {
      status = statusCode;
    });
    const socket = await super
      .connect(request, {
        ...target,
        secureEndpoint: true,
        // The certificate must name the target, also if that is an IP address.
        checkServerIdentity: (_, certificate) => checkHost(host, certificate),
      })
      .catch(({ message, code = 'ECONNRESET' }: NodeJS.ErrnoException) => {
        throw Object.assign(new Error(`the proxy ${this.proxy.host} fails: ${message}`), { code, isOfProxy: true });
      });
    if (status === 200) return socket;
    socket.destroy();
    const message = `the proxy ${this.proxy.host} answers ${status} when asked for ${host}:${port}`;
    const mayPass = status >= 500 || status === 408 || status === 429;
    throw Object.assign(new Error(message), { code: mayPass ? 'EHOSTUNREACH' : 'EACCES', isOfProxy: true });
  }
}

/** Whether a list as in `NO_PROXY` has this host: as `*`, by its name or domain with an optional port, or in a network. */
export function isExemptFromProxy(list: string, host: string, port: number): boolean {
  return list
    .toLowerCase()
    .split(/[\s,]+/)
    .some((entry) => {
      const [network, bits] = entry.split('/');
      if (bits !== undefined) return isInNetwork(host, network, Number(bits));
      const name = entry.replace(/^\*?\.|[[\]]/g, '');
      return entry === '*' || (name !== '' && [host, `${host}:${port}`].some((one) => `.${one}`.endsWith(`.${name}`)));
    });
}

function isInNetwork(host: string, network: string, bits: number): boolean {
  if (isIP(host) === 0 || isIP(host) !== isIP(network)) return false;
  const [family, list] = [isIP(host) === 4 ? 'ipv4' : 'ipv6', new BlockList()] as const;
  list.addSubnet(network, bits, family);
  return list.check(host, family);
}

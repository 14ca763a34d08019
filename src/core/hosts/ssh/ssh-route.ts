/** Determines the address of a host and the jump hosts that lead to it. Pure functions. */

import { isIPv6 } from 'node:net';
import { isSameHost, shortName } from '../../../common/names.ts';
import type { HostAccess } from '../host.ts';
import { type SshEndpoint, SshError, type SshRoute } from './ssh-connection.ts';

export interface RouteSettings {
  readonly user: string;
  /** Jump hosts for all hosts, as for `ssh -J`: `[user@]host[:port]`, separated by commas. Their keys are verified, too. */
  readonly jump?: string | undefined;
  /** Default 22. */
  readonly port?: number;
  /** Host name → `[user@]host[:port]`, for names that do not resolve. */
  readonly addresses?: Readonly<Record<string, string>>;
}

/** A host that is itself a jump host is reached through those before it. @throws SshError for an invalid address */
export function routeTo(name: string, settings: RouteSettings, access: HostAccess = {}): SshRoute {
  const { user, port = 22, addresses = {} } = settings;
  const address = access.address ?? (Object.hasOwn(addresses, name) ? addresses[name] : undefined);
  const similar = address === undefined && Object.keys(addresses).find((key) => isSameHost(key, name));
  const hint = [similar && misnamed(similar, name), access.caveat].filter(Boolean).join(' ');
  const to = {
    ...endpointOf(address ?? name, user, port),
    name,
    ...(access.user !== undefined && { user: access.user }),
    ...(access.port !== undefined && { port: access.port }),
    ...(access.keyName !== undefined && { keyName: access.keyName }),
    ...(hint && { hint }),
  };
  const jumps = jumpsOf({ user, jump: access.jump ?? settings.jump });
  const own = jumps.findIndex((jump) => jump.host === to.host && jump.port === to.port);
  return { jumps: own === -1 ? jumps : jumps.slice(0, own), to };
}

/** @throws SshError for an invalid address */
export function jumpsOf({ jump = 'none', user }: RouteSettings): SshEndpoint[] {
  if (jump === 'none') return [];
  return jump.split(',').map((text) => ({ ...endpointOf(text.trim(), user, 22), isJump: true }));
}

/**
 * A warning for each entry that is almost the name of a hypervisor. Such entries are not used: `hv01` may stand for
 * hypervisors in two domains, and the wrong one would be rebooted.
 */
export function unusedAddresses(
  addresses: Readonly<Record<string, string>>,
  hypervisors: readonly string[],
): string[] {
  const known = new Set(hypervisors);
  const unmapped = hypervisors.filter((name) => !Object.hasOwn(addresses, name));
  const byShortName = new Map(unmapped.map((name) => [shortName(name.toLowerCase()), name]));
  return Object.keys(addresses).flatMap((key) => {
    const meant = known.has(key) ? undefined : byShortName.get(shortName(key.toLowerCase()));
    return meant !== undefined && isSameHost(key, meant) ? [misnamed(key, meant)] : [];
  });
}

function misnamed(key: string, name: string): string {
  return `The entry ${key} in ssh.addresses is not used for ${name}, because the names must match exactly.`;
}

/** Parses `[ssh://][user@]host[:port]`. The user may contain `@`. An IPv6 address with a port must be in brackets. */
function endpointOf(text: string, defaultUser: string, defaultPort: number): SshEndpoint {
  const [, user = defaultUser, place = ''] = /^(?:ssh:\/\/)?(?:(\S+)@)?(\S+?)\/?$/.exec(text) ?? [];
  const [, bracketed, plain, written] = /^(?:\[([^\]]+)\]|([^:[\],/@]+))(?::(\d+))?$/.exec(place) ?? [];
  const host = isIPv6(place) ? place : (bracketed ?? plain);
  const port = Number(written ?? defaultPort);
  if (host === undefined || port < 1 || port > 65_535) {
    throw new SshError(`"${text}" is not a valid address; write host, host:port or [IPv6]:port`, {
      retryable: false,
    });
  }
  return { name: host, user, host, port };
}

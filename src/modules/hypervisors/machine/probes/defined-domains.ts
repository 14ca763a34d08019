/** All domains that libvirt has on a hypervisor, whether they are running or not. */

import type { CommandResult } from '../../../../core/hosts/host.ts';
import type { UnlistedDomains } from '../../names/data-finding.ts';
import { LIST_DOMAINS } from '../../options/reboot-options.ts';
import { listGuestsBy, parseHostGuests } from './host-guests.ts';
import { findAndList } from './libvirt-places.ts';

export type DefinedDomains = { readonly kind: 'listed'; readonly names: readonly string[] } | UnlistedDomains;

export interface DomainCommands {
  readonly listDomains: string;
  readonly listAllDomains?: string | undefined;
}

export const DEFINED_DOMAINS_PROBE = listGuestsBy(findAndList(({ all }) => all.list));

const NO_COMMAND: UnlistedDomains = { kind: 'no-access', lacks: 'command' };

/** Throws if `run` does. */
export async function askDefinedDomains(
  run: (argv: readonly string[]) => Promise<CommandResult>,
  { listDomains, listAllDomains }: DomainCommands,
): Promise<DefinedDomains> {
  // At a site that needs its own command, the libvirt that the probe would find may not be the one that Nova uses.
  if (listAllDomains === undefined && listDomains !== LIST_DOMAINS) return NO_COMMAND;
  const guests = parseHostGuests(
    await run(['sh', '-c', DEFINED_DOMAINS_PROBE, 'domains', listAllDomains ?? '']),
  );
  if (guests.needsSudoRule) return { kind: 'no-access', lacks: 'sudo-rule' };
  if (!guests.known) return { kind: 'no-answer', why: guests.why };
  return guests.notAsked === undefined ? { kind: 'listed', names: guests.domains } : NO_COMMAND;
}

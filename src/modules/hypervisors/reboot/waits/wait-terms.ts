/** The terms of a wait for servers that cannot be moved: how long it lasts, and which options apply to it. */

import type { Clients, StepScope } from '../../../../core/context.ts';
import type { CheckScope } from '../../names/check-scope.ts';
import type { DrainPolicy } from '../../obstacles/servers/drain-policy.ts';
import { inheritedRules } from '../../options/inherited-rules.ts';
import { type OwnerRules, ownerRulesOf } from '../../options/owner-options.ts';
import { DEFAULT_WAIT_DAYS, type RebootSettings, rebootSettings } from '../../options/reboot-options.ts';
import { cloudForRules } from '../../options/rule-references.ts';
import { configuredRules, parseRulesWithoutDefaults, parseStoredRules } from '../../options/site-rules.ts';
import type { WaitingHypervisor } from '../../tables/waiting-hypervisors.ts';

/** How long a wait lasts at most, and whether the owners are asked to agree to a restart. */
export interface WaitTerms {
  readonly days: number;
  readonly asksOwners: boolean;
}

interface WaitOptions {
  readonly waitDays?: number | undefined;
  readonly owners?:
    | { readonly ask: boolean; readonly deadlineDays: number; readonly otherwise: string }
    | false
    | undefined;
}

export function waitTermsOf(options: WaitOptions): WaitTerms {
  const { waitDays = DEFAULT_WAIT_DAYS } = options;
  const owners = ownerRulesOf(options);
  if (!owners?.ask) return { days: waitDays, asksOwners: false };
  const { deadlineDays, otherwise } = owners;
  return { days: otherwise === 'wait' ? Math.max(deadlineDays, waitDays) : deadlineDays, asksOwners: true };
}

export interface Wait {
  readonly site: Clients & { readonly options: RebootSettings & Omit<DrainPolicy, 'owners'> };
  readonly name: string;
  readonly row: WaitingHypervisor;
  readonly owners: OwnerRules | undefined;
  /** The same rules, but only if the owners are asked to agree to a restart. */
  readonly asking: OwnerRules | undefined;
}

/** The part of a step's scope that the daemon can provide too. */
export type WaitScope = CheckScope & Pick<StepScope, 'answer' | 'isKnownRun' | 'activityOf'>;

/** A wait keeps the options of the run that has begun it, on top of the site's present rules. */
export function toWait(clients: Clients, name: string, row: WaitingHypervisor): Wait {
  const inherited = inheritedRules(
    configuredRules(clients),
    [...Object.keys(rebootSettings), 'self'],
    row.options,
  );
  const written = JSON.stringify({ ...row.options, ...inherited });
  const options = {
    ...parseStoredRules(written),
    self: parseRulesWithoutDefaults(written).self,
    ownServer: clients.ownServer,
    serversThatKeepFailing: row.options.stubborn as readonly string[] | undefined,
    wait: true,
  };
  const owners = ownerRulesOf(options);
  const site = { ...clients, cloud: cloudForRules(clients.cloud, options), options };
  return { site, name, row, owners, asking: owners?.ask ? owners : undefined };
}

/** How long a run waits for servers that cannot be moved, according to the site's options. */

import { ownerRulesOf } from '../../options/owner-options.ts';
import { DEFAULT_WAIT_DAYS } from '../../options/reboot-options.ts';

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

/** How long a run waits for servers that cannot be moved, according to the site's options. */
import { formatCount, formatDuration, formatList } from '../../../common/format.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import { createSheet } from '../../../core/reports/sheet.ts';
import type { Server } from '../../openstack/fleet/cloud.ts';
import { nameDevice } from '../../openstack/fleet/pinned.ts';
import type { ExpectedEnd } from '../../openstack/fleet/server-lifetimes.ts';
import { describeDisabled, rebootRunIdInReason } from '../compute-service/disable-reason.ts';
import { consentCommand } from '../names/consent-command.ts';

/** How long a wait lasts at most, and whether the owners are asked to agree to a restart. */
export interface WaitTerms {
  readonly days: number;
  readonly asksOwners: boolean;
}

interface WaitOptions {
  readonly waitDays: number;
  readonly owners?:
    | { readonly ask: boolean; readonly deadlineDays: number; readonly otherwise: string }
    | undefined;
}

export function waitTermsOf({ waitDays, owners }: WaitOptions): WaitTerms {
  if (!owners?.ask) return { days: waitDays, asksOwners: false };
  const { deadlineDays, otherwise } = owners;
  return { days: otherwise === 'wait' ? Math.max(deadlineDays, waitDays) : deadlineDays, asksOwners: true };
}

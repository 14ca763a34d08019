/** Reasons for a reboot that the operating system does not report: a person's request, uptime and firmware. */

import { formatCount } from '../../../../common/format.ts';
import { quoteReason } from '../../../../common/text/no-reason.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { RebootRequest } from '../../tables/reboot-requests.ts';

/** One reason for a reboot. */
export interface RebootSign {
  /** Stored to tell later whether the reason is still the same, so never rename it. */
  readonly code: string;
  readonly why: string;
}

/** What may call for the reboot of one hypervisor. */
export interface ExternalRebootReasons {
  readonly requests: readonly RebootRequest[];
  readonly maxUptimeDays: number | undefined;
  /** According to the site's probe. */
  readonly hasStagedFirmware: boolean;
  readonly now: EpochMs;
}

/** Any boot after the request fulfils it, no matter who caused it. */
export function isFulfilled({ since }: RebootRequest, bootedAt: EpochMs | undefined): boolean {
  return bootedAt !== undefined && bootedAt > since;
}

/** The reasons that apply to a boot of this time, and whether the next one installs firmware. */
export function listExternalSigns(
  bootedAt: EpochMs | undefined,
  { requests, maxUptimeDays = Number.POSITIVE_INFINITY, hasStagedFirmware, now }: ExternalRebootReasons,
): { readonly externalSigns: readonly RebootSign[]; readonly firmware: boolean } {
  const openRequests = requests.filter((request) => !isFulfilled(request, bootedAt));
  const externalSigns = openRequests.map(({ by, reason }) => ({
    code: `request:${by}:${reason}`,
    why: quoteReason(`requested by ${by}`, reason),
  }));
  const uptimeDays = bootedAt === undefined ? 0 : (now - bootedAt) / DAY_MS;
  if (uptimeDays >= maxUptimeDays)
    externalSigns.push({
      code: 'uptime',
      why: `up for ${formatCount(Math.floor(uptimeDays), 'day')} (maxUptimeDays=${maxUptimeDays})`,
    });
  if (hasStagedFirmware)
    externalSigns.push({ code: 'firmware', why: 'new firmware is staged (option firmwareProbe)' });
  return { externalSigns, firmware: hasStagedFirmware || openRequests.some(({ firmware }) => firmware) };
}

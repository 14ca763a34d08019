/** Upgrades a Backend.AI cluster release by release. A person has to agree before the first and before each major upgrade. */

import { isPermanent } from '../../../common/errors.ts';
import { HOUR_MS } from '../../../common/time/duration.ts';
import type { StructuredReport } from '../../../core/reports/report.ts';
import { tryStep } from '../../../core/steps/try-step.ts';
import { announceMaintenance, type CloseMaintenance } from '../../openstack/owners/steps/notify-customers.ts';
import { type InstalledComponent } from '../backend-ai.ts';
import {
  approvalQuestion,
  approvedTogether,
  availableAgainMail,
  describeNotApproved,
  describeUpgraded,
  downMs,
  downtimeMail,
  manualStepsFor,
} from '../messages.ts';
import type { Hop } from '../upgrade-path.ts';
import type { Ctx } from './ask-backend-ai.ts';
import { acceptSessions } from './await-sessions.ts';
import { findRequiredPython } from './inspect-backend-ai.ts';
import { type Upgrade, upgradeOnce } from './upgrade-backend-ai.ts';

/** State of the cluster before the upgrade. */
interface InitialState extends Pick<Upgrade, 'published' | 'parts' | 'forecast' | 'wasFrozen'> {
  /** Python version that the first release needs, if it is not the installed one. */
  readonly python: string | null;
  /** Releases that the database has to be downgraded for. */
  readonly takesBack: readonly string[];
}

/** An approval may have to wait over a weekend. */
const ANSWER_MS = 72 * HOUR_MS;

/** Throws a permanent error if an upgrade fails. See `upgradeOnce`. */
export async function upgradeThroughReleases(
  ctx: Ctx,
  hops: readonly Hop[],
  cluster: InitialState,
): Promise<StructuredReport> {
  try {
    return await upgradeEach(ctx, hops, cluster);
  } catch (error) {
    if (isPermanent(error)) await tryStep(() => acceptSessions(ctx, 'take new sessions after all', cluster));
    throw error;
  }
}

/** New sessions are accepted again only before a question, because sessions between two upgrades would delay the next one. */
async function upgradeEach(
  ctx: Ctx,
  hops: readonly Hop[],
  { python: firstPython, takesBack, ...cluster }: InitialState,
): Promise<StructuredReport> {
  const { forecast } = cluster;
  // Both are renewed with each approval, and last for the minor upgrades that it covers.
  let skipWaitKey = '';
  let closeMaintenance: CloseMaintenance | undefined;
  const reopen = async (release: string): Promise<void> => {
    await acceptSessions(ctx, `take new sessions in ${release}`, cluster);
    await closeMaintenance?.(availableAgainMail(release, cluster));
  };
  let withoutHealthCheck: readonly InstalledComponent[] = [];
  for (const [i, hop] of hops.entries()) {
    const python = i === 0 ? firstPython : await findRequiredPython(ctx, hop, cluster.parts);
    const byHand = manualStepsFor(hop, python, takesBack, forecast);
    const needsApproval = i === 0 || hop.major;
    if (needsApproval) {
      if (i > 0) await reopen(hop.from);
      const question = approvalQuestion(hops.slice(i), { byHand, minutes: ctx.options, forecast });
      const about = cluster.parts.map(({ component, host }) => `${component} on ${host}`);
      const request = { ...question, about, withinMs: ANSWER_MS, otherwise: 'no' } as const;
      const answered = await ctx.approval(`upgrade to ${hop.to}`, request);
      if (answered.answer === 'no') return describeNotApproved(hop, answered);
      closeMaintenance = await announce(ctx, hops.slice(i));
      skipWaitKey = `${hop.to}: do not wait for sessions`;
    }
    const needsDowngrade = takesBack.includes(hop.to);
    withoutHealthCheck = await upgradeOnce(ctx, {
      ...cluster,
      hop,
      byHand,
      skipWaitKey,
      python,
      needsDowngrade,
    });
    ctx.progress(i + 1, hops.length, 'upgrades');
  }
  const { to } = hops.at(-1)!;
  await reopen(to);
  return describeUpgraded(to, { unasked: withoutHealthCheck, wasFrozen: cluster.wasFrozen });
}

/** Tells users the earliest start, and waits for the end of their notice period. */
async function announce(ctx: Ctx, hops: readonly Hop[]): Promise<CloseMaintenance> {
  const { noticeHours, notify } = ctx.options;
  const [first, last] = [hops[0]!, approvedTogether(hops).at(-1)!];
  const waitKey = `notice period for ${first.to}`;
  // A site with a notice period but no recipients notifies its users in another way.
  if (notify.length === 0 && noticeHours > 0) await ctx.sleep(waitKey, noticeHours * HOUR_MS);
  return announceMaintenance(ctx, {
    name: 'The upgrade of Backend.AI',
    keys: { announce: `mail downtime for ${first.to}`, wait: waitKey, close: `mail back in ${last.to}` },
    customers: notify.length === 0 ? undefined : { to: [...notify], owners: false },
    noticeHours,
    needMs: downMs(first, ctx.options),
    announcement: (start) => downtimeMail(hops, ctx.options, start),
  });
}

/** What a campaign does first if `go-back` has started it: it rejects the kernel, pins the machines, and says what follows. */

import { MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import { windowAt } from '../../../../../common/time/window.ts';
import type { StepScope } from '../../../../../core/engine/job.ts';
import { operatorMail } from '../../../../../core/reports/operator-mail.ts';
import { waitForWindow } from '../../../../../core/steps/maintenance-window.ts';
import { rejectKernel } from '../../../harm/breakers/steps/reject-kernel.ts';
import { CAMPAIGN_JOB } from '../../../names/jobs.ts';
import { WAY_BACK_STEP } from '../../../names/step-keys.ts';
import { findOutcomes } from '../../../notices/outcomes/steps/find-outcomes.ts';
import { sendOwnerNews } from '../../../notices/outcomes/steps/send-outcomes.ts';
import { type CampaignContext, campaignSettings } from '../../../options/campaign-options.ts';
import { describeRejection } from '../../../outlook/fleet/way-back.ts';
import { checkFleet } from '../../planning/steps/check-fleet.ts';
import { renewForecast } from '../../planning/steps/refresh-forecast.ts';
import { listHypervisorsToReboot, listLeftToPeople, reportWayBack } from '../way-back-report.ts';
import { asDraft } from './draft-scope.ts';
import { foreseeWayBack } from './foresee-way-back.ts';
import { updatePins } from './update-pins.ts';

/** Returns the campaign for the hypervisors that run the kernel, once it may begin. Undefined if this run reboots none. */
export async function beginWayBack(
  ctx: CampaignContext,
  { kernel, reason }: { readonly kernel: string; readonly reason: string },
): Promise<CampaignContext | undefined> {
  const reject = (scope: StepScope) =>
    rejectKernel(scope, kernel, { by: ctx.trigger.by ?? 'an operator', reason });
  const everywhere = withoutOwnHosts(ctx);
  if (ctx.acting) {
    // A freeze does not hold this step, because it only stops work.
    await ctx.step('reject the kernel', { effect: 'idempotent', label: `Reject kernel ${kernel}` }, reject);
    await updatePins(everywhere);
    await checkFleet(everywhere, everywhere.options, 'needs after the pins');
  }

  const options = { effect: 'read', timeoutMs: 30 * MINUTE_MS, label: 'Plan the way back' } as const;
  const { report, hosts, isLeftToSchedule, startsNow, rejection } = await ctx.step(
    WAY_BACK_STEP,
    options,
    async (scope) => {
      if (ctx.acting) await renewForecast(ctx, scope);
      const draft = asDraft(scope);
      await reject(draft);
      const start = await findOwnStart(ctx, scope);
      const way = await foreseeWayBack(everywhere, draft, { kernel, start, hosts: ctx.options.hosts });
      return {
        report: reportWayBack(way),
        hosts: listHypervisorsToReboot(way),
        isLeftToSchedule: start === undefined,
        startsNow: start !== undefined && start <= scope.now().getTime(),
        rejection: describeRejection(kernel, way.breakers),
      };
    },
  );
  ctx.report(report);
  if (!ctx.acting) return undefined;
  const leftToPeople = listLeftToPeople(report);
  // A campaign that begins now sends its own mails, but they lack what is left to people.
  if (!startsNow || hosts.length === 0 || leftToPeople.length > 0) {
    await sendOwnerNews(ctx, 'tell owners of the way back', (scope) => findOutcomes(ctx, scope));
    const sections = [{ key: 'rejection', text: rejection }, ...report.sections];
    if (ctx.operators.length > 0)
      await ctx.mail(
        'report the way back',
        operatorMail(ctx, `Going back from kernel ${kernel}`, { ...report, sections }),
        'Tell operators of the way back',
      );
  }
  if (hosts.length === 0 || isLeftToSchedule) return undefined;
  await waitForWindow(ctx, 'window of the way back', 0);
  return {
    ...ctx,
    options: { ...ctx.options, hosts },
    report: (later) => ctx.report({ ...later, sections: [...(later.sections ?? []), ...leftToPeople] }),
  };
}

/** The kernel is rejected wherever the site's campaigns work, so the run's own `hosts` limits only its reboots. */
function withoutOwnHosts(ctx: CampaignContext): CampaignContext {
  const [own, configured] = [ctx.options.hosts, configuredHosts(ctx)];
  const all = own.length === 0 || configured.length === 0 ? [] : [...new Set([...configured, ...own])];
  return { ...ctx, options: { ...ctx.options, hosts: all } };
}

function configuredHosts({ optionsOf }: CampaignContext): readonly string[] {
  return campaignSettings.hosts.parse(optionsOf?.(CAMPAIGN_JOB)?.hosts);
}

/**
 * Undefined if a scheduled campaign starts in the next window. A run that waited for that window would make it skip its
 * night. A run with its own `hosts` does just that, because the scheduled one would reboot other hosts too.
 */
async function findOwnStart(ctx: CampaignContext, scope: StepScope): Promise<EpochMs | undefined> {
  const { window, options, scheduleOf } = ctx;
  const now = scope.now().getTime();
  if (window === undefined || options.outsideWindow) return now;
  const { mayStart, next } = windowAt(window.times, window.zone, now);
  if (mayStart || next === undefined) return now;
  if (JSON.stringify(options.hosts) !== JSON.stringify(configuredHosts(ctx))) return next.opensAt.getTime();
  const starts = await scheduleOf?.(CAMPAIGN_JOB).startsWithin?.(next.startBy.getTime() - now, scope);
  return starts?.some((start) => start >= next.opensAt.getTime()) ? undefined : next.opensAt.getTime();
}

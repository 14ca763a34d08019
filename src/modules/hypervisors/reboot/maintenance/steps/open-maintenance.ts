/** Reads the request for a maintenance at the start of its run. */

import { PermanentError } from '../../../../../common/errors.ts';
import { plainName } from '../../../../../common/names.ts';
import { parseInstants } from '../../../../../common/time/instant.ts';
import { deadlineFrom } from '../../../../../common/time/parse-deadline.ts';
import type { Context } from '../../../../../core/context.ts';
import { resolveHypervisor } from '../../../machine/compute-service/steps/resolve-hypervisor.ts';
import { CAMPAIGN_JOB } from '../../../names/jobs.ts';
import type { MaintenanceContext, MaintenanceOrder } from '../../../options/maintenance-options.ts';
import { cloudForRules } from '../../../options/rule-references.ts';
import { configuredRules, parseStoredRules } from '../../../options/site-rules.ts';
import { isOwnReason, maintenanceReason } from '../../../tables/disable-reason.ts';
import type { Maintenance } from '../../../tables/maintenances.ts';

type StoredRequest =
  | {
      readonly hypervisor: string;
      readonly takenOver?: string;
      readonly until: string | null;
      readonly rules: string;
    }
  | { readonly fault: string };

/** Journals the hypervisor, the end and the rules, so that a later change of the configuration cannot affect this run. */
export async function openMaintenance(
  jobCtx: Context<MaintenanceOrder>,
): Promise<{ ctx: MaintenanceContext; maintenance: Maintenance }> {
  const { options, runId: run, trigger, zone = 'UTC' } = jobCtx;
  const request = await jobCtx.step<StoredRequest>(
    'read the request',
    { effect: 'read' },
    async ({ now }) => {
      if (options.until === undefined && options.commands.length === 0)
        throw new PermanentError(
          'set `until`, `commands` or both; otherwise the hypervisor would be enabled again immediately',
        );
      const end = options.until === undefined ? undefined : deadlineFrom(options.until, { now: now(), zone });
      if (end !== undefined && 'fault' in end) return { fault: `until: ${end.fault}` };
      const hypervisor = await resolveHypervisor(jobCtx, options.hypervisor);
      const disabled = options.takeOver ? (await jobCtx.cloud.service(hypervisor)).disabled : undefined;
      return {
        hypervisor,
        // What another run has disabled is never taken over.
        takenOver: disabled !== undefined && !isOwnReason(disabled) ? disabled : undefined,
        until: end?.toISOString() ?? null,
        rules: JSON.stringify(configuredRules(jobCtx)),
      };
    },
  );
  // This fails outside the step, because resuming the run could not help.
  if ('fault' in request) throw new PermanentError(request.fault);
  const { rules, takenOver, ...target } = request;
  const reason = plainName(options.reason, 1000);
  const optionsWithRules = { ...parseStoredRules(rules), ...options, ownServer: jobCtx.ownServer };
  const window = jobCtx.window ?? jobCtx.scheduleOf?.(CAMPAIGN_JOB).window;
  return {
    ctx: {
      ...jobCtx,
      cloud: cloudForRules(jobCtx.cloud, optionsWithRules),
      window,
      zone,
      options: optionsWithRules,
      takenOver,
      disableReason: maintenanceReason(run, reason),
    },
    maintenance: {
      ...parseInstants(target, { until: true }),
      run,
      by: trigger.by ?? trigger.kind,
      reason,
      state: 'draining',
      problem: null,
    },
  };
}

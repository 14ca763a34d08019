/** Checks and enables a hypervisor on which the work is over, but which a claim or an unchecked boot has kept disabled. */

import { isUnanswered } from '../../../../../common/errors.ts';
import { asSentence } from '../../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { operatorMail } from '../../../../../core/reports/operator-mail.ts';
import { isCancelled, tryStep } from '../../../../../core/steps/try-step.ts';
import { enableInNova, handBackSubject } from '../../../machine/compute-service/steps/disable-and-enable.ts';
import { findService } from '../../../machine/compute-service/steps/find-service.ts';
import { probeHypervisors } from '../../../machine/probes/steps/probe-machines.ts';
import { ReleasedTo } from '../../../names/released-to.ts';
import { Verdict } from '../../../names/verdict.ts';
import { configuredRules, parseStoredRules } from '../../../options/site-rules.ts';
import { OUT_OF_SERVICE } from '../../../tables/out-of-service.ts';
import { judgeFailedHost } from '../../repair/steps/judge-failed-host.ts';
import { nameHandOverState } from '../hand-over-state.ts';

/** `rules` are the configured options of campaigns as JSON, which say how a host is checked. */
type HandedOverHost = {
  readonly reason: string;
  readonly run: string;
  readonly rules: string;
  readonly serviceId: string;
  readonly agents: readonly string[];
};

/** If the hypervisor fails its checks, so does the run, and the hypervisor stays disabled. */
export async function returnHandedOver(jobCtx: Context<unknown>, name: string): Promise<void> {
  if (!jobCtx.acting) return jobCtx.report({ headline: `${name} would be checked and returned to service.` });
  await jobCtx.lease(`hypervisor ${name}`, 'it is returning the hypervisor to service');
  const options = { effect: 'idempotent', label: `Check that ${name} is still waiting` } as const;
  const host = await jobCtx.step('find the hand-over', options, (scope) =>
    confirmHandOver(jobCtx, scope, name),
  );
  if (host === null)
    return jobCtx.report({
      headline: `Nothing was changed, because ${name} is no longer waiting for its return.`,
    });

  const { reason, run, rules, serviceId, agents } = host;
  const { handback } = jobCtx;
  const ctx = {
    ...jobCtx,
    options: parseStoredRules(rules),
    handback: { ...handback, clear: (subject: string) => handback.clear(subject, { writtenBy: [run] }) },
  };
  const work = { stage: 'drain', expected: { serviceId, agents }, isUnrecorded: true } as const;
  const judged = await tryStep(() => judgeFailedHost(ctx, `check ${name}`, { ...work, name }));
  if (!judged.ok) {
    const next = 'Repair the host and boot it. Nightshift then checks it again, and returns it to service.';
    const headline = `${name} stays disabled. ${asSentence(judged.error.message)}`;
    const report = { headline, sections: [{ key: 'next', text: next }] };
    ctx.report(report);
    const mail = operatorMail(ctx, `${name} has failed its checks, and stays disabled`, report);
    if (ctx.operators.length > 0 && !isCancelled(judged.error))
      await ctx.mail(`failed checks ${ctx.resumes}`, { ...mail, reportsFailure: true }, 'Tell the operators');
    if (!isUnanswered(judged.error) && !isCancelled(judged.error)) await recordFailedState(ctx, name);
    throw judged.error;
  }
  const { checks } = judged.value;
  const terms = {
    moved: [],
    reason,
    pollMs: ctx.options.pollMs,
    who: 'unattended',
    isBootKnown: true,
  } as const;
  const released = await enableInNova(ctx, name, terms);
  const passed = `All ${checks.length} checks passed.`;
  if (released.to !== ReleasedTo.service)
    return ctx.report({ headline: `${name} stays ${released.why}. ${passed}` });
  const why = `all ${checks.length} checks passed`;
  ctx.note({ subject: `hypervisor ${name}`, verdict: Verdict.returnedToService, why });
  ctx.report({ headline: `${name} is back in service. ${passed}` });
}

/** The hypervisor may have booted during the checks, and that boot needs no run of its own. */
async function recordFailedState(ctx: Context<unknown>, name: string): Promise<void> {
  const options = { effect: 'idempotent', label: `Save the result for ${name}` } as const;
  await ctx.step(`record the failure ${ctx.resumes}`, options, async ({ table, signal }) => {
    const readings = await probeHypervisors(ctx, [name], signal);
    const row = await table(OUT_OF_SERVICE).get(name);
    if (row?.handedOver === undefined || readings?.get(name)?.service?.disabled !== row.handedOver.reason)
      return;
    const failedIn = nameHandOverState(readings.get(name), row.handedOver.reason);
    table(OUT_OF_SERVICE).set(name, { ...row, handedOver: { ...row.handedOver, failedIn } });
  });
}

/** Null if somebody has enabled the hypervisor, taken it over or removed it. Nightshift then forgets it. */
async function confirmHandOver(
  ctx: Context<unknown>,
  { table }: StepScope,
  name: string,
): Promise<HandedOverHost | null> {
  const row = await table(OUT_OF_SERVICE).get(name);
  if (row?.handedOver === undefined) return null;
  const { reason, run } = row.handedOver;
  const service = await findService(ctx.cloud, name);
  if (service?.disabled !== reason) {
    table(OUT_OF_SERVICE).set(name, { ...row, handedOver: undefined });
    await ctx.handback.clear(handBackSubject(name), { writtenBy: [run] });
    return null;
  }
  const agents = (await ctx.cloud.agents(name)).map(({ binary }) => binary);
  return { reason, run, rules: JSON.stringify(configuredRules(ctx)), serviceId: service.id, agents };
}

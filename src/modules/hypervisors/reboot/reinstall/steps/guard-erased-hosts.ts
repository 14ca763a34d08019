/** Looks after the hypervisors that may be erased: none stays enabled, and one whose run was killed or lost stops the round. */

import { formatList } from '../../../../../common/format.ts';
import { serverName } from '../../../../../common/names.ts';
import { asSentence } from '../../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Mail } from '../../../../../core/engine/job.ts';
import { ORPHANS } from '../../../../../core/engine/runs/orphan.ts';
import { operatorMail } from '../../../../../core/reports/operator-mail.ts';
import { storeStops } from '../../../harm/breakers/steps/store-stops.ts';
import { keepErasedOut } from '../../../machine/compute-service/steps/publish-erasure.ts';
import { NEEDS_ATTENTION } from '../../../names/needs-attention.ts';
import { asSystemVersion } from '../../../names/stand-ins.ts';
import type { Update } from '../../../names/update.ts';
import { Verdict } from '../../../names/verdict.ts';
import { readSiteRules } from '../../../options/site-rules.ts';
import { describeErasure, ERASURES, type Erasure, mayBeErased } from '../../../tables/erasures.ts';
import { nextRebootRecord, REBOOTS, type RebootRecord } from '../../../tables/reboots.ts';
import { readErasures } from '../../../tables/steps/read-erasure.ts';
import { recordOutcomeEvent } from '../../../tables/steps/record-outcome-event.ts';

const INTERRUPTED = 'its run was killed or lost, and its command may still be running';

export async function guardErasedHosts(ctx: Context<unknown>, names: readonly string[]): Promise<void> {
  const disabled: string[] = [];
  for (const name of names) {
    const options = { effect: 'idempotent', label: `Keep ${name} disabled` } as const;
    const wasEnabled = await ctx.step(`keep ${name} disabled`, options, async (scope) => {
      const erasure = (await readErasures(scope)).get(name);
      if (!mayBeErased(erasure)) return false;
      // An earlier try may have disabled it, and have died before its alarm.
      const isNews = (await keepErasedOut(ctx, scope, name, erasure!)) || scope.attempt > 1;
      if (isNews && ctx.operators.length > 0)
        scope.mail(`enabled ${name}`, await writeAlarm(ctx, name, erasure!));
      return isNews;
    });
    if (wasEnabled) disabled.push(name);
  }
  const options = { effect: 'idempotent', label: 'Record the interrupted reinstallations' } as const;
  const interrupted = await ctx.step('record the interruptions', options, (scope) =>
    recordInterruptions(ctx, scope),
  );
  const sentences = [
    ...disabled.map((name) => `${name} was disabled again, because it may be erased.`),
    ...interrupted.map((name) => `The reinstallation of ${name} was interrupted.`),
  ];
  ctx.report({ headline: sentences.join(' ') || 'Every hypervisor that may be erased is disabled.' });
}

/** Whether the run of a reinstallation has left no record of its failure. */
export function lacksOutcome(erasure: Erasure, record: RebootRecord | undefined): boolean {
  const isRecorded = record?.run === erasure.run && record.verdict === Verdict.failed;
  return erasure.kind === 'reinstallation' && mayBeErased(erasure) && !isRecorded;
}

/** For use inside a step. Records the failures that such runs could not, with their stops, and returns the hosts. */
export async function recordInterruptions(ctx: Context<unknown>, scope: StepScope): Promise<string[]> {
  const { table } = scope;
  const names: string[] = [];
  for (const [name, erasure] of await readErasures(scope)) {
    const { run } = erasure;
    const previous = await table(REBOOTS).get(name);
    if (!lacksOutcome(erasure, previous) || !(await isGone(scope, run))) continue;
    const failure = {
      ...(erasure.update ?? readConfiguredUpdate(ctx)),
      verdict: Verdict.failed,
      why: INTERRUPTED,
      hostDid: 'interrupted',
      isCancelled: true,
      isUnattended: true,
      at: scope.now().getTime(),
      run,
    } as const;
    table(ERASURES).set(name, erasure);
    table(REBOOTS).set(name, nextRebootRecord(previous, failure));
    await recordOutcomeEvent(scope, name, failure);
    await storeStops(ctx, scope, name);
    names.push(name);
  }
  return names;
}

/** A run from before a restored backup is still open, and is known by its orphans. */
async function isGone({ table, hasEnded, isKnownRun }: StepScope, run: string): Promise<boolean> {
  if ((await hasEnded(run)) || !(await isKnownRun(run))) return true;
  return (await table(ORPHANS).all()).values().some((orphan) => orphan.run === run);
}

/** For an erasure that only Nova has remembered. */
function readConfiguredUpdate(ctx: Context<unknown>): Update {
  const added = [asSystemVersion(readSiteRules(ctx).reinstall?.to ?? '*')];
  return { kernel: '', brings: { previousKernel: '', added, kept: [] } };
}

async function writeAlarm(ctx: Context<unknown>, name: string, erasure: Erasure): Promise<Mail> {
  const { servers } = await ctx.cloud.occupancy(name);
  const subject = `${name} was enabled although it may be erased`;
  const headline = `${subject}, so Nightshift has disabled it again. ${asSentence(describeErasure(erasure))}`;
  const landed = {
    text: `The disks of ${formatList(servers.map(serverName), 10)} are in danger. Move every server off ${name} now.`,
    actions: servers.slice(0, 3).map((server) => ({
      label: `To move ${serverName(server)}`,
      command: `openstack server migrate ${server.status === 'ACTIVE' ? '--live-migration ' : ''}${server.id}`,
    })),
  };
  const next = {
    text: `${servers.length === 0 ? 'No server has landed on it. ' : ''}Do not enable it in Nova.`,
    actions: [{ label: 'For its way back into service, run', command: `nightshift why ${name}` }],
  };
  const items = servers.length === 0 ? [next] : [landed, next];
  return operatorMail(ctx, subject, {
    headline,
    sections: [{ key: 'attention', state: NEEDS_ATTENTION, items }],
  });
}

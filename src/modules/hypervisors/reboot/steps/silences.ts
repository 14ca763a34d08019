/** Silences a hypervisor's alerts in Alertmanager. The silences expire even if Nightshift dies. */

import { PermanentError } from '../../../../common/errors.ts';
import { formatInstant } from '../../../../common/format.ts';
import { MINUTE_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { fillMatchers, hasAddressPlaceholder } from '../../names/placeholders.ts';
import { precautionDetails } from '../../names/precaution.ts';
import { longestBootTimeout } from '../../options/boot-timeout.ts';
import type { RebootSettings } from '../../options/reboot-options.ts';
import { undoInstructionsFor } from '../../tables/hand-back.ts';
import { describeHowToEndSilences, silenceComment } from '../hold-off.ts';

interface SilenceTerms {
  readonly scope: StepScope;
  readonly maintenanceEnd: EpochMs | undefined;
  readonly marginMinutes: number;
}

/** Begins the silences, or extends them. For use inside a step. */
export async function silenceAlerts(
  ctx: Context<RebootSettings>,
  name: string,
  { scope, maintenanceEnd, marginMinutes }: SilenceTerms,
): Promise<void> {
  const manager = requireAlertmanager(ctx);
  const mark = silenceComment(ctx.runId, name);
  const fromMs = Math.max(scope.now().getTime(), maintenanceEnd ?? 0);
  const until = new Date(fromMs + (longestBootTimeout(ctx.options) + marginMinutes) * MINUTE_MS);
  const commands = await manager.expireCommands(mark);
  const recovery = undoInstructionsFor(name, { kind: 'silences' });
  await ctx.handback.write(silencesSubject(name), describeHowToEndSilences(name, until, commands), recovery);
  let latestEnd = until;
  for (const { matchers } of ctx.options.silences) {
    const address = Object.values(matchers).some(hasAddressPlaceholder)
      ? await requireAddress(ctx, name)
      : undefined;
    const end = await manager.silence({ mark, matchers: fillMatchers(matchers, name, address), until });
    if (end > latestEnd) latestEnd = end;
  }
  await ctx.handback.write(
    silencesSubject(name),
    describeHowToEndSilences(name, latestEnd, commands),
    recovery,
  );
  scope.log.info('alerts silenced', { until: formatInstant(latestEnd, ctx.zone ?? 'UTC') });
}

async function requireAddress({ cloud }: Context<unknown>, name: string): Promise<string> {
  const address = await cloud.address(name);
  if (address === undefined)
    throw new PermanentError(`{{ address }} cannot be filled in, because Nova has no IP address for ${name}`);
  return address;
}

export async function endSilences(
  ctx: Context<RebootSettings>,
  name: string,
  run = ctx.runId,
): Promise<void> {
  const label = `End the silence of ${name}`;
  const details = precautionDetails('undo', 'silence');
  await ctx.step(`unsilence ${name}`, { effect: 'idempotent', label, details }, async () => {
    await requireAlertmanager(ctx).expire(silenceComment(run, name));
    await ctx.handback.clear(silencesSubject(name));
  });
}

function requireAlertmanager({ alertmanager }: Context<unknown>) {
  if (alertmanager === undefined) throw new PermanentError('`alertmanager` is no longer configured');
  return alertmanager;
}

function silencesSubject(name: string): string {
  return `silences for ${name}`;
}

/** Silences a hypervisor's alerts in Alertmanager. The silences expire even if Nightshift dies. */

import { PermanentError } from '../../../../../common/errors.ts';
import { formatInstant } from '../../../../../common/format.ts';
import { MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { fillMatchers, hasAddressPlaceholder } from '../../../names/placeholders.ts';
import { precautionDetails } from '../../../names/precaution.ts';
import { longestBootTimeout } from '../../../options/boot-timeout.ts';
import type { RebootSettings } from '../../../options/reboot-options.ts';
import { undoInstructionsFor } from '../../../tables/hand-back.ts';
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
  const comment = silenceComment(ctx.runId, name);
  const commands = await manager.expireCommands(comment);
  const writeHowToUndo = (end: Date) =>
    ctx.handback.write(
      silencesSubject(name),
      describeHowToEndSilences(name, end.getTime(), commands),
      undoInstructionsFor(name, { kind: 'silences' }),
    );

  const now = scope.now().getTime();
  const bootsBy = Math.max(now, maintenanceEnd ?? now);
  const plannedEnd = new Date(bootsBy + (longestBootTimeout(ctx.options) + marginMinutes) * MINUTE_MS);
  // The instructions come first, in case the daemon dies half-way.
  await writeHowToUndo(plannedEnd);
  let actualEnd = plannedEnd;
  for (const { matchers } of ctx.options.silences) {
    const address = Object.values(matchers).some(hasAddressPlaceholder)
      ? await requireAddress(ctx, name)
      : undefined;
    const end = await manager.silence({
      mark: comment,
      matchers: fillMatchers(matchers, name, address),
      until: plannedEnd,
    });
    if (end > actualEnd) actualEnd = end;
  }
  await writeHowToUndo(actualEnd);
  scope.log.info('alerts silenced', { until: formatInstant(actualEnd, ctx.zone ?? 'UTC') });
}

/** Throws if the site wants silences, and Alertmanager does not answer. It changes nothing. */
export async function probeSilences(ctx: Context<RebootSettings>): Promise<void> {
  if (ctx.options.silences.length > 0) await requireAlertmanager(ctx).alerts({ alertname: 'Nightshift' });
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

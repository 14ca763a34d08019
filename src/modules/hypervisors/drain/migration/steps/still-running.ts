/** Finds out whether a server that a failed migration has left in ERROR is still running. For use inside a step. */
import type { Context, StepScope } from '../../../../../core/context.ts';
import { readMachines } from '../../../harm/crashed-machines/steps/watch-machine.ts';
import { beatMs } from '../../../harm/signs/judge-signs.ts';
import { readSigns } from '../../../harm/signs/steps/read-signs.ts';
import type { ObservedGuest } from '../../../harm/signs/steps/sign-sources.ts';
import { isOnTrial } from '../../../harm/trial/stage.ts';
import { stageOn } from '../../../harm/trial/watched-boots.ts';
import { askGuests } from '../../../machine/probes/steps/ask-host.ts';
import { readSiteRules } from '../../../options/site-rules.ts';
import type { FailedMove } from '../../../tables/watched-servers.ts';
import type { GuestMove } from '../../steps/guest.ts';
import { type Probe, respondsInTime } from './probe-server.ts';

/** Undefined unless both hypervisors show that, and no sign of life is missing. */
export async function findStillRunning(
  ctx: Context<unknown>,
  scope: StepScope,
  { guest, from, settings }: GuestMove,
  probe: Probe | undefined,
): Promise<FailedMove | undefined> {
  const { cloud } = ctx;
  const { signal, timers } = scope;
  const domain = await cloud.domainName(guest.id);
  if (domain === undefined) return undefined;
  const target = (await cloud.migrations(guest.id))[0]?.to || undefined;
  const hasDomain = async (host: string): Promise<boolean | undefined> => {
    const guests = await askGuests(ctx, host, readSiteRules(ctx).listDomains, signal);
    if (!guests.known) return undefined;
    return [...guests.domains, ...(guests.unlisted ?? [])].some((name) => name.split(' ')[0] === domain);
  };
  if ((await hasDomain(from)) !== true) return undefined;
  if (target !== undefined && (await hasDomain(target)) !== false) return undefined;
  if (
    settings.monitor !== false &&
    (await lacksSign(ctx, scope, { id: guest.id, hypervisor: from }, beatMs(settings)))
  )
    return undefined;
  if (probe && !(await respondsInTime(ctx, probe, { everyMs: settings.pollMs, signal, timers })))
    return undefined;

  const [machines, now] = [await readMachines(scope), scope.now().getTime()];
  const boot = target && isOnTrial(stageOn(target, machines, now)) ? machines[target]?.boot : undefined;
  return { target, untriedKernel: boot?.kernel, brings: boot?.brings };
}

/** libvirt also lists a guest that is paused, but Nova refuses its diagnostics. */
async function lacksSign(
  ctx: Context<unknown>,
  { timers, signal }: StepScope,
  guest: ObservedGuest,
  beatEveryMs: number,
): Promise<boolean> {
  const first = await readSigns(ctx, guest, ['heartbeat', 'ports'], signal);
  if (first.isRunning === false || first.arePortsActive === false) return true;
  if (!first.heartbeatSeconds) return false;
  await timers.pause(2 * beatEveryMs, signal);
  const second = await readSigns(ctx, guest, ['heartbeat'], signal);
  return second.isRunning === false || second.heartbeatSeconds === first.heartbeatSeconds;
}

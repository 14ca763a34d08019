/** Decides what stops when migrations leave running servers in ERROR. One such server stops only its own hypervisor. */
import { formatList } from '../../../../common/format.ts';
import { ALL_REBOOTS, targetBreaker } from '../../names/breakers.ts';
import { nightOf } from '../../tables/nights.ts';
import { updateBreaker } from '../../tables/reboot-breakers.ts';
import type { LostServer } from '../../tables/watched-servers.ts';
import { isStillDown } from '../lost-servers/still-down.ts';
import { causedBy, errorCause, isSinceLastReset } from './causes.ts';
import type { Stop, StopFacts } from './decide-stops.ts';

/** `maxFailed` applies here too, because a defragmentation records no failed hypervisors. */
export function decideErrorStops(
  lost: readonly LostServer[],
  { rules, breakers, now, zone }: Pick<StopFacts, 'rules' | 'breakers' | 'now' | 'zone'>,
): Stop[] {
  const accusations = lost
    .filter((loss) => loss.isTolerated && isStillDown(loss))
    .flatMap((loss) => {
      const { target, untriedKernel, brings } = loss.stillRuns ?? {};
      const isTonight = nightOf(loss.noticedAt, zone) === nightOf(now, zone);
      const accused = [
        target && targetBreaker(target),
        untriedKernel && updateBreaker({ kernel: untriedKernel, brings }),
        isTonight && ALL_REBOOTS,
      ];
      return accused.flatMap((breaker) =>
        breaker && isSinceLastReset(breakers[breaker], loss.noticedAt) ? { ...loss, breaker } : [],
      );
    });
  return [...Map.groupBy(accusations, ({ breaker }) => breaker)].flatMap(([breaker, servers]) => {
    const causes = causedBy(
      servers.map(({ id }) => errorCause(id)),
      breaker === ALL_REBOOTS ? rules.maxFailed : 1,
    );
    const why = `failed migrations have left ${formatList(
      servers.map(({ name }) => name),
      5,
    )} in ERROR`;
    return causes.length === 0 ? [] : { breaker, since: now, why, causes };
  });
}

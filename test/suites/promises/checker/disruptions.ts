/** What Nightshift has done that a rule can forbid, and the circumstances that exempt such an act. */
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import type { NovaAction } from '../site/nova.ts';
import type { Site } from '../site/site.ts';
import { mentions } from '../wording.ts';
import { type Case, isNew, type Look, logged, stamp } from './check.ts';

interface Disruption extends Partial<NovaAction> {
  readonly at: number;
  readonly action: string;
  readonly hypervisor: string;
}

export function disruptions(look: Look): Disruption[] {
  const { site } = look;
  return [
    ...site.nova.actions.filter(({ action }) => ['os-stop', 'os-migrateLive', 'migrate'].includes(action)),
    ...logged(site, 'reboot asked').map(({ at, hypervisor }) => ({ at, hypervisor, action: 'reboot' })),
    ...site.ssh.installations.map(({ at, hypervisor }) => ({ at, hypervisor, action: 'install' })),
  ].filter(({ at }) => isNew(look, at));
}

/** `isAllowed` returns undefined for a disruption that the rule is not about. */
export function judge(
  look: Look,
  fault: string,
  isAllowed: (act: Disruption) => boolean | undefined,
): Case[] {
  return disruptions(look).flatMap((act) => {
    const isKept = isAllowed(act);
    return isKept === undefined ? [] : [{ isKept, fault: `${describe(act)} ${fault}` }];
  });
}

export function describe(act: Disruption | undefined): string {
  return act
    ? `Nightshift asked for "${act.action}" of ${act.server ?? act.hypervisor} on ${stamp(act.at)}`
    : '';
}

export function isDrained({ history }: Site, hypervisor: string, at: number): boolean {
  if (history.outageOf(hypervisor, at) !== undefined) return true;
  return history.during(['drain', 'retirement'], at).some(({ subject }) => subject === hypervisor);
}

/** At a person's word, an empty hypervisor whose update had failed is updated and rebooted at once. */
export function wasJustResumed({ history }: Site, hypervisor: string, at: number): boolean {
  return history.cures.some(
    (cure) =>
      cure.at <= at &&
      at < cure.at + HOUR_MS &&
      mentions(cure.command, 'resume') &&
      mentions(cure.command, hypervisor),
  );
}

/** Writes the event of an act on a host. The compiler demands an event for each act of `may-do.ts`, or a reason. */

import type { StepScope } from '../../../../core/context.ts';
import { type ActingRun, purposeOfRun } from '../../names/purpose.ts';
import type { HostEvent, HostEventCode } from '../../tables/host-events.ts';
import { addHostEvent, countHostEvent } from '../../tables/steps/record-events.ts';
import type { Act } from '../may-do.ts';

const EVENTS_OF_ACTS = {
  disable: ['disabled'],
  move: ['moved-away'],
  stop: ['shut-down'],
  install: ['installed', 'pinned', 'unpinned'],
  reboot: ['reboot-began', 'erased'],
  command: 'Nightshift cannot tell what a command of the site does. Its run has the output.',
  reset: ['reset'],
  siteCommand: 'The job writes a note about each of its hosts, which becomes an event.',
  start: ['started'],
  enable: ['enabled'],
} as const satisfies Record<Act, readonly [HostEventCode, ...HostEventCode[]] | string>;

type ActCode = Exclude<(typeof EVENTS_OF_ACTS)[Act], string>[number];
type ActEvent = { [Code in ActCode]: Pick<HostEvent<Code>, 'code' | 'facts' | 'purpose'> }[ActCode];

export type ActScope = Pick<StepScope, 'table' | 'now' | 'idempotencyKey' | 'since'>;

/** For use inside the step that acts. */
export function recordAct(ctx: ActingRun, scope: ActScope, host: string, act: ActEvent): Promise<void> {
  const purpose = act.purpose ?? purposeOfRun(ctx, host);
  const event = { ...act, at: scope.now().getTime(), run: ctx.runId, purpose };
  if (event.code === 'moved-away' || event.code === 'shut-down' || event.code === 'started')
    return countHostEvent(scope, host, event);
  // A resumed run may disable and enable its host once more, under the same keys. It reboots it only once.
  const isSwitch = event.code === 'disabled' || event.code === 'enabled';
  return addHostEvent(scope, host, isSwitch ? `${ctx.runId} ${event.at}` : scope.idempotencyKey, event);
}

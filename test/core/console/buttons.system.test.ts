/** Every button of the console, in the states of a site that change what it may offer. */
import { it } from 'vitest';
import { BREAKERS } from '../../../src/core/breakers/breakers.ts';
import { KIM } from '../engine/support/jobs.ts';
import { pressEveryButton, type SiteState } from './support/press-buttons.ts';

const STATES: Record<string, SiteState> = {
  'the window is open': {
    isWindowOpen: true,
    presses: ['Reboot hv1 > Start', 'Drain hv1 > Start', 'Undrain hv1', 'Go back 6.1.0-28 > Start'],
  },
  'all work is frozen': {
    isWindowOpen: true,
    prepare: ({ engine }) => engine.control.setMode('freeze', KIM),
    presses: ['Reboot hv1 > Start', 'Cancel reboot-hypervisors', 'Thaw'],
  },
  'a host has failed': {
    isWindowOpen: true,
    async prepare(site) {
      const host = site.cloud.hosts.get('hv2')!;
      host.fault = 'comes back with its old kernel';
      await site.run('reboot-hypervisors', { options: { hosts: 'hv2' }, go: true });
      host.fault = undefined;
      host.kernel = host.next;
      site.cloud.mayBeOut = 2;
    },
    presses: ['Reboot hv2 > no start', 'Resume reboot-hypervisors~hv2'],
  },
  'a kernel is stopped': {
    isWindowOpen: true,
    prepare({ engine }) {
      const value = { state: 'open', since: new Date().toISOString(), why: 'a host failed' };
      return engine.control.setRow({ table: BREAKERS.name, key: 'kernel 6.1.0-28', value }, KIM);
    },
    presses: ['Reboot hv1 > no start', 'Go back 6.1.0-28 > Start', 'Reset kernel 6.1.0-28'],
  },
};

it.for(Object.entries(STATES))(
  'no button ends in a refusal, or in another act than its preview, when %s',
  { timeout: 900_000 },
  ([, state]) => pressEveryButton(state),
);

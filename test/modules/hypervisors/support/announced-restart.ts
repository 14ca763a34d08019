/** A full cloud in which the last resort is needed: hv1 has a GPU server, and a server for which there is no room. */
import watchDeadline from '../../../../jobs/watch-deadline.ts';
import type { Clients } from '../../../../src/context.ts';
import { hypervisor, server, size } from '../../../support/builders.ts';
import type { TestEngine } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';

export const JOBS = { ...REBOOT_JOBS, 'watch-deadline': watchDeadline };
export const OWNER = 'alice@alpha.example';
export const [ANNOUNCING, RESTARTING] = [
  'reboot-hypervisors~20261124T224100Z',
  'reboot-hypervisors~20261126T224100Z',
];
export const RESTARTED = [
  'cordon hv1',
  'stop gpu',
  'stop large',
  'reboot hv1',
  'start gpu',
  'start large',
  'uncordon hv1',
];

const OPTIONS = {
  by: '2099-01-01',
  pollMs: 1,
  maxWaiting: 0,
  stopWithinSeconds: 20,
  owners: { ask: true, otherwise: 'restart', noticeHours: 0 },
};

export function fullWorld() {
  const cloud = new FakeCloud(
    [hypervisor('hv1'), hypervisor('hv2')],
    [
      server('gpu', 'hv1', { pinned: 'PCI device of class gpu' }),
      server('large', 'hv1', { size: size(96) }),
      server('other', 'hv2', { size: size(96) }),
    ],
  );
  cloud.hosts.get('hv2')!.kernel = '6.1.0-28';
  cloud.users.set('alice', OWNER);
  // The date in a notice follows the site's notice period.
  const clients = {
    optionsOf: (job: string) => (job === 'reboot-hypervisors' ? { owners: OPTIONS.owners } : {}),
  };
  return { cloud, clients, handback: new Map<string, readonly string[]>(), armed: true };
}

export function createCampaign({ engine }: TestEngine<Clients>, id: string, acting = true): Promise<string> {
  return engine.create({
    job: 'reboot-hypervisors',
    id,
    options: OPTIONS,
    trigger: { kind: 'cli', by: 'kim' },
    acting,
  });
}

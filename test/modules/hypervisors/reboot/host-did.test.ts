/** What the journal of a failed run says that its hypervisor did. */
import { expect, it } from 'vitest';
import type { JournalEntry } from '../../../../src/core/engine/job.ts';
import { readHostDid } from '../../../../src/modules/hypervisors/reboot/steps/host-did.ts';
import type { HostDid } from '../../../../src/modules/hypervisors/tables/reboots.ts';

const startedAt = '2027-01-12T23:00:00Z';
const step = (key: string, state: JournalEntry['state'], more: Partial<JournalEntry> = {}): JournalEntry => ({
  key,
  state,
  startedAt,
  phase: 'reboot',
  ...more,
});
const INSTALLED = step('install updates on hv1', 'done');

function rebooted(...failed: string[]): JournalEntry[] {
  const names = ['answers', 'new boot', 'kernel', 'memory'];
  const checks = names.map((name) => ({ name, ok: !failed.includes(name), saw: '' }));
  return [
    INSTALLED,
    step('reboot hv1', 'done'),
    step('prove hv1', 'failed', { phase: 'checks', details: { checks } }),
  ];
}

it.for<[string, JournalEntry[], HostDid | undefined]>([
  ['has failed its drain', [INSTALLED, step('move web', 'failed', { phase: 'drain' })], undefined],
  ['cannot install its packages', [step('install updates on hv1', 'failed')], 'failed-installation'],
  ['cannot apply a mitigation', [INSTALLED, step('mitigate nested on hv1', 'failed')], 'failed-installation'],
  ['was kept from its installation', [step('update hv1', 'failed', { code: 'update-stopped' })], undefined],
  [
    'falls silent during its installation',
    [step('update hv1', 'failed', { isUnanswered: true })],
    'vanished',
  ],
  ['refuses to reboot', [INSTALLED, step('reboot hv1', 'failed')], 'stayed-up'],
  ['does not answer the request', [step('reboot hv1', 'failed', { isUnanswered: true })], undefined],
  ['was not checked after the request', [step('reboot hv1', 'done')], undefined],
  ['ignores the request', rebooted('new boot', 'kernel'), 'stayed-up'],
  ['does not come back', rebooted('answers', 'new boot', 'kernel'), 'vanished'],
  ['comes back with its old kernel', rebooted('kernel'), 'booted-other-kernel'],
  ['comes back with less memory', rebooted('memory'), 'booted-update'],
])('tells what a host did that %s', ([, steps, did]) => {
  expect(readHostDid('hv1', steps)).toBe(did);
});

it.for<[HostDid, HostDid]>([
  ['vanished', 'vanished'],
  ['booted-update', 'booted-update'],
  ['stayed-up', 'booted-other-kernel'],
])('after "%s", another kernel at the next look counts as "%s"', ([hostDid, did]) => {
  expect(readHostDid('hv1', rebooted('kernel'), { requestedAt: 1, hostDid })).toBe(did);
});

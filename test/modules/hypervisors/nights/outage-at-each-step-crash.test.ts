/** Whichever step an outage of 110 minutes hits, the night ends with a patched host, without a person and with one report. */
import { expect, it } from 'vitest';
import { MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { OFFERED_KERNEL, type Outage, openOutageSite } from '../../../support/campaigns/outage-site.ts';

/** The beginnings of the keys of the steps that depend on each service. */
const STEPS: Record<Outage, readonly string[]> = {
  SSH: [
    'needs',
    'download updates',
    'migrate',
    'prepare ceph',
    'hold off',
    'plan the update',
    'install updates',
    'check the update',
    'kernel of hv1',
    'state of hv1',
    'reboot hv1',
    'prove',
    'wait for ceph',
    'let go',
  ],
  Nova: [
    'needs',
    'gate before',
    'look at hv1',
    'cordon',
    'migrate',
    'stop web',
    'reboot hv1',
    'start web',
    'uncordon',
  ],
  'the credential': ['needs', 'cordon', 'prove', 'start web'],
  'the message bus': ['needs', 'gate before', 'migrate', 'prove', 'start web'],
};

const CASES = Object.entries(STEPS).flatMap(([outage, steps]) =>
  steps.map((step) => [outage as Outage, step] as const),
);

it.for(CASES)('needs no person if %s fails at the step "%s"', async ([outage, step]) => {
  const site = await openOutageSite();
  await site.interrupt(outage, new RegExp(`^${step}`));

  await site.pass(45 * MINUTE_MS);

  const mails = site.mailsToOperators();
  const isAboutSilence = /not answer|was interrupted|answering again|back in service/;
  expect({
    leftovers: await site.leftovers(),
    kernel: site.hv1.boot.kernel,
    reboots: site.events('reboot asked').length,
    reports: mails.map(({ subject }) => subject).filter((subject) => !isAboutSilence.test(subject)),
    advice: mails.flatMap(
      ({ text }) => text.match(/nightshift (resume|reset-breaker|decide).*|at risk|(will|may) miss/g) ?? [],
    ),
  }).toEqual({
    leftovers: [],
    kernel: OFFERED_KERNEL,
    reboots: 1,
    reports: [expect.stringContaining('1 hypervisor patched')],
    advice: [],
  });
  expect(mails.length).toBeLessThanOrEqual(3);
});

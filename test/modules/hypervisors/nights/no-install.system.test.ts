/** What operators see if their own options keep the campaign from installing a new kernel. */
import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import { openDaemonSite } from '../../../support/campaigns/daemon-site.ts';

const OFFERED_KERNEL = '6.1.0-50-amd64';

async function afterOneNight(armed: boolean, options: object, settings = {}) {
  const campaign = { armed, schedule: '30 22 * * *', options: { pollMs: 30_000, ...options } };
  const site = await openDaemonSite({
    hosts: 3,
    serversPerHost: 1,
    jobs: { 'reboot-hypervisors': campaign },
  });
  await site.reload(settings);
  for (const host of Object.values(site.world.state.hypervisors))
    Object.assign(host, { kernels: [host.boot.kernel], packages: { mirror: { kernel: OFFERED_KERNEL } } });
  site.world.changed();
  await site.skip(3 * HOUR_MS);
  return site;
}

it.each([
  ['the option install is missing', {}, 'Add `install: needed`'],
  ['the option kernels does not allow it', { install: 'needed', kernels: ['5.*'] }, 'Add it to that option'],
])('needs attention as one item, and is mailed once, if %s', async (_, options, nextStep) => {
  const site = await afterOneNight(true, options);
  await site.skip(DAY_MS);

  const { needs } = await site.status();
  expect(needs.map(({ headline }) => headline)).toEqual(['hv1, hv2 and hv3 cannot be updated']);
  expect(JSON.stringify(needs)).toContain(nextStep);
  const mails = site.mailsToOperators().map(({ text }) => text.replaceAll(/\s+/g, ' '));
  expect(mails).toEqual([expect.stringContaining(nextStep)]);
  expect(mails[0]).toContain('Needs attention');
});

it('is still one item if the site has a deadline', async () => {
  const site = await afterOneNight(true, {}, { patchWithin: '14d' });

  expect((await site.status()).needs.map(({ headline }) => headline)).toHaveLength(1);
});

it('needs no attention while the campaign is not armed', async () => {
  const site = await afterOneNight(false, {});

  expect((await site.status()).needs).toEqual([]);
});

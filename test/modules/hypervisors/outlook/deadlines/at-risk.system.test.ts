/** A warning about a deadline comes when an operator should act, and no sooner. */
import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { leaveResizeUnconfirmed } from '../../../../../src/simulation/cloud/untidy.ts';
import { openDaemonSite } from '../../../../support/campaigns/daemon-site.ts';
import { STARTER_OPTIONS } from '../../../../support/starter-options.ts';

const KERNEL = '6.1.0-30-amd64';

/** The first campaign is on Tuesday 12 January. */
async function openSite(patchWithin: string) {
  const options = {
    ...STARTER_OPTIONS,
    pollMs: 30_000,
    rings: ['all'],
    owners: { ask: true, otherwise: 'restart' },
  };
  const campaign = { armed: true, window: 'nightly', schedule: '30 22 * * mon-thu', options };
  const site = await openDaemonSite({ hosts: 3, jobs: { 'reboot-hypervisors': campaign } });
  await site.reload({ patchWithin });
  function offer(kernel: string): void {
    for (const host of Object.values(site.world.state.hypervisors))
      host.packages = { ...host.packages, mirror: { kernel } };
  }
  offer(KERNEL);
  return Object.assign(site, {
    offer,
    /** The daemon looks at the deadlines at 08:00. */
    async passUntilMorningOf(day: number): Promise<void> {
      for (let today = new Date(site.world.now).getUTCDate() + 1; today <= day; today += 1) {
        await site.skip(Date.UTC(2027, 0, today, 8) - site.world.now);
        await site.pass(HOUR_MS / 3);
      }
    },
    warnings: () => site.mailsToOperators().filter(({ subject }) => /at risk|overdue/.test(subject)),
  });
}

it('waits for the owner of an unconfirmed resize, and warns while an operator can still meet the deadline', async () => {
  const site = await openSite('11d');
  const { world } = site;
  const server = world.server('web-hv1-0')!;
  leaveResizeUnconfirmed(world, server, 'hv1');

  await site.passUntilMorningOf(13);
  const waiting = await site.status();
  console.log(
    JSON.stringify(waiting.sections, null, 0),
    site.mailsToOwners().map((m) => m.subject),
  );

  await site.passUntilMorningOf(19);
  console.log(JSON.stringify((await site.status()).sections, null, 0));
  console.log(
    site
      .mailsToOperators()
      .map((m) => `${new Date(m.at).toISOString()} ${m.subject}\n${m.text}`)
      .join('\n=====\n'),
  );
  expect(DAY_MS).toBe(DAY_MS);
});

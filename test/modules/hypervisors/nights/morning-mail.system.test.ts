/** The morning mail of a real night agrees with the forecast that the same night has made. */

import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import { FORECASTS } from '../../../../src/modules/hypervisors/tables/forecasts.ts';
import { openDaemonSite } from '../../../support/campaigns/daemon-site.ts';
import { readNightReports } from '../../../support/campaigns/night-report.ts';

const CAMPAIGN = 'reboot-hypervisors';
const OUT_OF_REACH = 'No scheduled run reaches it within 180 days';

function openSite(schedule: string) {
  const options = { limit: 1, rings: [], pollMs: 30_000 };
  return openDaemonSite({ hosts: 3, jobs: { [CAMPAIGN]: { armed: true, schedule, options } } });
}

function latestMail(site: Awaited<ReturnType<typeof openSite>>): string {
  return site.mailsToOperators().at(-1)!.text.replaceAll(/\s+/g, ' ');
}

it('names the hypervisors that the forecast of this night finds out of reach', async () => {
  const site = await openSite('30 22 12 1 *');

  await site.pass(2 * HOUR_MS);

  expect(latestMail(site)).toContain(`hv2 and hv3 ${OUT_OF_REACH}`);
  const text = 'The campaign cannot go on until somebody acts.';
  expect((await site.status()).facts).toContainEqual({ label: 'Tonight', text });
});

it('does not repeat what only the previous forecast has found', async () => {
  const site = await openSite('30 22 * * *');
  await site.pass(2 * HOUR_MS);
  const { control } = site.engine;
  const outOfReach = [{ names: ['hv2'], why: OUT_OF_REACH }];
  const value = { ...(await control.row(FORECASTS, CAMPAIGN))!, outOfReach };
  await control.setRow({ table: FORECASTS, key: CAMPAIGN, value }, { by: 'kim', why: 'a test' });

  await site.skip(23 * HOUR_MS);
  await site.pass(HOUR_MS);

  expect(latestMail(site)).toMatch(/hv3 got .* is back in service.*Patched 2 of 3 Thursday night hv2/);
  expect(await readNightReports(site.engine)).toContain('hv2 has to wait for a later run. The limit is 1');
  expect(latestMail(site)).not.toContain(OUT_OF_REACH);
});

it('says why a night has done less than status had announced, and is silent once nothing is left', async () => {
  const site = await openDaemonSite({
    hosts: 2,
    jobs: { [CAMPAIGN]: { armed: true, schedule: '30 22 * * *', options: { limit: 1, pollMs: 30_000 } } },
  });
  await site.pass(2 * HOUR_MS);
  expect(latestMail(site)).toContain('Wednesday night hv2');
  const server = site.world.server('web-hv2-0')!;
  server.task = 'image_snapshot';
  site.world.changed();
  const passNight = async () => {
    await site.skip(22 * HOUR_MS);
    await site.pass(2 * HOUR_MS);
  };

  await passNight();
  expect(latestMail(site)).toMatch(/No hypervisor was rebooted.*Not rebooted hv2 .*web-hv2-0/);

  server.task = null;
  site.world.changed();
  await passNight();
  await passNight();
  expect(site.mailsToOperators().map(({ subject }) => subject)).toEqual([
    '[nightshift] 1 hypervisor patched, nothing to do (night of 12 January)',
    '[nightshift] 1 reboot postponed, nothing to do (night of 13 January)',
    '[nightshift] 1 hypervisor patched, nothing to do (night of 14 January)',
  ]);
});

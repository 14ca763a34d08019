/** A round of updates in the week of an outage, on the daemon with the file of `init`. */
import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../../src/common/time/duration.ts';
import { cutPower, powerOn } from '../../../../../src/simulation/cloud/power.ts';
import { kernelRelease } from '../../../../suites/promises/site/layout.ts';
import { OPERATORS } from '../../../../suites/promises/site/settings.ts';
import { openSite } from '../../../../suites/promises/site/site.ts';
import { START } from '../../../../suites/promises/site/start.ts';

const NEW = kernelRelease(51);
const [TUE, SAT, NEXT_WED] = [1, 5, 9];
const at = (day: number, hour: number) => START + day * DAY_MS + (hour - 12) * HOUR_MS;

it('takes GPU servers down only once for a kernel that appears in the week of their outage', async () => {
  const layout = { seed: 7, hypervisors: 8, gpuNodes: 1, percentFull: 25, repairs: 'nothing' } as const;
  await using site = await openSite({ ...layout, hasAttentiveOperators: false }, () => {});
  const { world } = site;
  const gpuHost = world.named('hv08');
  const rack = [world.named('hv07'), gpuHost];
  /** The simulated daemon keeps house only every two hours, unless it is woken. */
  async function passClosely(end: number): Promise<void> {
    while (world.now < end) await site.passUntil(Math.min(end, world.now + 20 * MINUTE_MS));
  }
  site.settings.jobs['drain-hypervisor'] = { armed: true };
  await site.reload();
  const dates = { from: '2027-01-16T05:00', until: '2027-01-16T18:00' };
  const options = { hypervisor: 'hv07,hv08', ...dates, reason: 'The power is cut', stopServers: true };
  await site.ask('POST', '/jobs/drain-hypervisor/runs', { go: true, options });

  await site.passUntil(at(TUE, 12));
  await site.publish({ kernel: site.archive.nextKernel });
  await site.passUntil(at(SAT, 0));
  await passClosely(at(SAT, 5));
  for (const host of rack) cutPower(world, host);
  await site.passUntil(at(SAT, 17.5));
  for (const host of rack) powerOn(world, host);
  await passClosely(at(SAT, 20));

  expect(gpuHost).toMatchObject({ boot: { kernel: NEW }, disabled: false });
  expect(world.aboard(gpuHost.host).map(({ domain }) => domain?.running)).toEqual([true, true]);
  expect(await site.show(['why', 'hv08'])).toMatch(/^hv08 is patched/);

  await site.passUntil(at(NEXT_WED, 9));

  expect(site.hosts().map(({ boot }) => boot.kernel)).toEqual(Array(8).fill(NEW));
  expect(site.nova.actions.filter(({ action }) => action === 'os-stop')).toHaveLength(2);
  const { [OPERATORS]: toOperators = [], ...toOwners } = Object.groupBy(site.relay.mails, ({ to }) => to);
  expect(Object.values(toOwners).map((mails) => mails!.length)).toEqual([2, 2]);
  expect(toOperators.filter(({ subject, text }) => /deadline|with restarts/i.test(subject + text))).toEqual(
    [],
  );
});

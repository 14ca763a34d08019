/** Every way in which a campaign starts a hypervisor makes the same checks in the same order. */
import { expect, it, onTestFinished } from 'vitest';
import { WEEKDAYS } from '../../../../src/common/time/window.ts';
import { STOP_REQUESTS } from '../../../../src/modules/hypervisors/tables/stop-requests.ts';
import { openNightlySite } from '../../../support/campaigns/nightly-site.ts';
import { guestsOn } from '../../../support/play-night.ts';

const KIM = { by: 'kim', why: 'as agreed' };
const CHECK_OR_START = /^(stop requests before|window before|approval|gate before|start) hv/;

async function openSite() {
  const times = { open: '22:00', startBy: '04:00', backBy: '06:00', days: WEEKDAYS, except: [] };
  const options = { pollMs: 20_000, hosts: ['hv01'], approveEach: true };
  const site = await openNightlySite({ hypervisors: 6, servers: 18 }, { options, times });
  onTestFinished(() => site.close());
  return {
    ...site,
    /** Approves hv01 after `meanwhile`, and returns the keys of the checks and starts in their order. */
    async approveAndFinish(more: object, meanwhile?: (run: string) => Promise<unknown>) {
      const run = await site.engine.create({
        job: 'reboot-hypervisors',
        options: { ...options, ...more },
        trigger: { kind: 'cli', by: 'kim' },
        acting: true,
      });
      await site.pass(60_000);
      await meanwhile?.(run);
      await site.control.approve(run, { key: 'hv01', answer: 'yes', ...KIM });
      const { steps } = await site.goOn(run);
      return steps.map(({ key }) => key).filter((key) => CHECK_OR_START.test(key));
    },
  };
}

it.each([
  ['alone', 1],
  ['in parallel', 2],
])(
  'after an approval, checks again for stop requests and for the end of the maintenance window (hypervisors are drained %s)',
  async (_, hypervisors) => {
    const site = await openSite();

    expect(await site.approveAndFinish({ parallel: { hypervisors } })).toEqual([
      'stop requests before hv01',
      'window before hv01',
      'approval hv01',
      'gate before hv01',
      'stop requests before hv01, after its gate',
      'window before hv01, after its gate',
      'start hv01',
    ]);
  },
);

it('repeats the start checks before retrying a hypervisor, without asking for approval again', async () => {
  const site = await openSite();
  // Nova refuses the named target, and then finds none itself.
  for (const nth of [2, 1]) site.world.state.faults.rules.push({ what: 'no valid host', when: { nth } });

  const keys = await site.approveAndFinish({ by: '2d' });

  expect(keys.slice(keys.indexOf('start hv01') + 1)).toEqual([
    'stop requests before hv01 again',
    'window before hv01 again',
    'gate before hv01 again',
    'start hv01 again',
  ]);
});

it('does not start waiting for servers if the campaign was stopped while an approval was pending', async () => {
  const site = await openSite();
  Object.assign(guestsOn(site.world, 'hv01')[0], { flavor: 't1.vtpm' });

  const keys = await site.approveAndFinish({ waitDays: 7 }, (run) =>
    site.control.setRow(
      { table: STOP_REQUESTS, key: run, value: { ...KIM, at: '2026-11-24T23:00:00Z' } },
      KIM,
    ),
  );

  expect(keys).toEqual([
    'stop requests before hv01',
    'approval hv01',
    'stop requests before hv01, after its gate',
  ]);
});

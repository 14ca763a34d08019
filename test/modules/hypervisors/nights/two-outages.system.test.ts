/** A second outage follows the one that has failed a reboot, while a server is off. In the twin stories, the fault is the host's own. */
import { expect, it } from 'vitest';
import { MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { REBOOTS } from '../../../../src/modules/hypervisors/tables/reboots.ts';
import type { RebootFault } from '../../../../src/simulation/cloud/faults.ts';
import { answers } from '../../../../src/simulation/cloud/power.ts';
import { openDaemonSite } from '../../../support/campaigns/daemon-site.ts';

type Outage = 'SSH' | 'Nova' | 'the message bus' | 'the management network';

const BACK_WITHIN_MINUTES = 20;

/** Resolves when the run has failed, because `first` began as hv1 went down. That outage is still going on. */
async function openFailedSite(first: Outage, firstHosts?: string[], fault?: RebootFault) {
  const options = {
    hosts: ['hv1'],
    allow: { stop: true },
    owners: false,
    pollMs: 60_000,
    backWithinMinutes: BACK_WITHIN_MINUTES,
  };
  const site = await openDaemonSite({
    hosts: 2,
    jobs: { 'reboot-hypervisors': { armed: true, schedule: '30 22 * * *', options } },
  });
  const { world, network } = site;
  world.server('web-hv1-0')!.metadata['nightshift:drain'] = 'stop';
  if (fault !== undefined) world.state.faults.reboots.hv1 = fault;

  function begin(outage: Outage, hosts?: string[]): () => void {
    if (outage === 'Nova') {
      world.state.faults.api.push({ service: 'compute', answer: 503 });
      return () => void world.state.faults.api.splice(0);
    }
    const reconnectSsh = outage === 'the message bus' ? undefined : network.cutSsh(hosts);
    let reconnectBus = outage === 'SSH' ? undefined : network.cutBus(hosts);
    // A host that boots meanwhile does not reach the bus either.
    world.watch(() => reconnectBus && answers(world.named('hv1')) && network.cutBus(['hv1']));
    return () => {
      const ends = [reconnectSsh, reconnectBus];
      reconnectBus = undefined;
      for (const end of ends) end?.();
    };
  }

  let endFirst = (): void => {};
  site.onEvent('went down', () => (endFirst = begin(first, firstHosts)));
  const record = () => site.engine.control.row(REBOOTS, 'hv1');
  while ((await record()) === undefined) await site.skip(10 * MINUTE_MS);
  return {
    ...site,
    begin,
    endFirst,
    /** Ends the first outage. The next one begins with the second look, and has ended when this resolves. */
    async interruptSecondLook(outage: Outage, minutes: number, hosts?: string[]): Promise<void> {
      site.beforeStep(/^prove/, () => site.after(minutes * MINUTE_MS, begin(outage, hosts)));
      endFirst();
      await site.pass((minutes + 5) * MINUTE_MS);
    },
    state: async () => ({
      isServerRunning: world.server('web-hv1-0')!.domain?.running === true,
      disabled: site.disabled(),
      breakers: (await site.openBreakers()).length,
      resumes: (await site.engine.runs.get((await record())!.run))!.resumes,
    }),
    listCommandsMailed: () =>
      site.mailsToOperators().flatMap(({ text }) => text.match(/nightshift (resume|reset-breaker)/g) ?? []),
  };
}

const BACK = { isServerRunning: true, disabled: [], breakers: 0 };

it.for([
  ['SSH', 'the message bus', 120],
  ['the message bus', 'Nova', 110],
  ['Nova', 'the management network', 45],
  ['the management network', 'SSH', 45],
] as const)(
  'starts the server after %s was away, and then %s during the second look',
  async ([first, second, minutes]) => {
    const site = await openFailedSite(first);

    await site.interruptSecondLook(second, minutes);
    await site.pass(15 * MINUTE_MS);

    expect(await site.state()).toEqual({ ...BACK, resumes: 2 });
    expect([site.listCommandsMailed(), (await site.status()).needs]).toEqual([[], []]);
    expect(site.mailsToOperators().at(-1)?.text).not.toContain('Not rebooted');
  },
);

it.for([
  ['SSH', 'the message bus'],
  ['the message bus', 'Nova'],
] as const)('waits with its second look while outages of %s and %s overlap', async ([first, second]) => {
  const site = await openFailedSite(first);
  const endSecond = site.begin(second);
  await site.skip(5 * MINUTE_MS);
  site.endFirst();
  await site.pass(15 * MINUTE_MS);

  endSecond();
  await site.pass(15 * MINUTE_MS);

  expect(await site.state()).toEqual({ ...BACK, resumes: 1 });
});

it('starts the server if the message bus goes away just after the second look has verified the host', async () => {
  const site = await openFailedSite('SSH');
  site.beforeStep(/^start web/, () => site.after(45 * MINUTE_MS, site.begin('the message bus')));
  site.endFirst();

  await site.pass(65 * MINUTE_MS);

  expect(await site.state()).toEqual({ ...BACK, resumes: 2 });
});

it('looks again if the outage has ended too late for the heartbeats to be seen', async () => {
  const site = await openFailedSite('SSH', ['hv1']);

  await site.interruptSecondLook('the message bus', BACK_WITHIN_MINUTES - 0.5);
  await site.pass(15 * MINUTE_MS);

  expect(await site.state()).toEqual({ ...BACK, resumes: 2 });
});

it('does not blame the host for checks that lose SSH halfway, as their time ends', async () => {
  const site = await openFailedSite('SSH');
  site.beforeStep(/^prove/, () => {
    const endsAt = site.world.now + BACK_WITHIN_MINUTES * MINUTE_MS;
    site.after((BACK_WITHIN_MINUTES + 5) * MINUTE_MS, site.begin('the message bus'));
    let commands = 0;
    site.network.beforeAnswer(
      () => site.world.now >= endsAt && ++commands === 2,
      () => site.after(5 * MINUTE_MS, site.begin('SSH')),
    );
  });
  site.endFirst();

  await site.pass((BACK_WITHIN_MINUTES + 25) * MINUTE_MS);

  expect(await site.state()).toEqual({ ...BACK, resumes: 2 });
});

it('leaves a host to a person that alone falls silent twice', async () => {
  const site = await openFailedSite('SSH', ['hv1']);

  await site.interruptSecondLook('the message bus', 45, ['hv1']);
  await site.pass(15 * MINUTE_MS);

  expect(await site.state()).toMatchObject({ isServerRunning: false, disabled: ['hv1'], resumes: 1 });
  expect(site.listCommandsMailed()).toContain('nightshift resume');
});

it('leaves a host to a person that has lost memory behind two outages', async () => {
  const site = await openFailedSite('SSH', undefined, 'less memory');

  await site.interruptSecondLook('SSH', 45);
  await site.pass(45 * MINUTE_MS);

  expect(await site.state()).toMatchObject({ isServerRunning: false, disabled: ['hv1'], resumes: 2 });
  expect(site.mailsToOperators().at(-1)?.text).toMatch(/memory.*nightshift resume hv1/s);
});

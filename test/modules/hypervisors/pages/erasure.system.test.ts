/** No erasure comes as a surprise: the plan of its night names it, and so do its confirmation and the activity. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { parse } from 'yaml';
import { MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { openServer } from '../../../../src/core/http/server.ts';
import { readView } from '../../../../src/modules/hypervisors/actions/read-view.ts';
import { listComingNights } from '../../../../src/modules/hypervisors/outlook/fleet/coming-nights.ts';
import { ConsoleClient, type FetchedPage } from '../../../core/console/support/client.ts';
import { OPERATE, TOKENS } from '../../../core/http/support/server.ts';
import { openReinstallSite, REINSTALL } from '../support/reinstall-site.ts';

it('names each erasure in the plan of its night, also before any check and after a round of patches', async () => {
  // The forecast allows each command four hours, so it expects fewer hosts than a night takes.
  const site = await openReinstallSite({
    options: { rings: [], reinstall: { ...REINSTALL, withinMinutes: 240 } },
  });
  site.offerKernel();
  const plans: string[][] = [];

  for (const _ of ['patches', 'erasures']) {
    await site.night();
    const [next] = listComingNights(await readView(site.engine, site.asOperator()));
    plans.push([...(next?.erasures ?? []), ...(next?.possibleErasures ?? [])].toSorted());
    if (plans.length === 1)
      expect(JSON.stringify((await site.status()).sections)).toContain(
        'may erase and reinstall hv1, hv2 and hv3',
      );
  }

  expect(site.erased().toSorted()).toEqual(['hv1', 'hv2', 'hv3']);
  expect(plans).toEqual([['hv1', 'hv2', 'hv3'], []]);
});

it('asks for an erasure by that name, and the activity says what was done to which host', async () => {
  const site = await openReinstallSite({ options: { rings: [] } });
  await site.reload({ http: { listen: '127.0.0.1:0', ...parse(TOKENS) } });
  // Redis dates the end of a preview by the real clock, and an old preview cannot be started.
  vi.useFakeTimers({ toFake: ['Date'], now: Math.min(Date.now(), site.world.now) });
  const log = { info: () => {}, warn: () => {}, error: () => {} };
  const limits = { silenceMs: 60_000, answerMs: 60_000, pollMs: 10, recheckMs: 60_000 };
  const server = await openServer({ engine: site.engine, config: site.asOperator().config, log, limits });
  onTestFinished(async () => {
    vi.useRealTimers();
    await server.close();
  });
  const kim = await ConsoleClient.signedIn(server.url, OPERATE);
  /** Runs work only while simulated time passes. */
  async function whileWorking(request: Promise<FetchedPage>): Promise<FetchedPage> {
    const answered = request.then(Boolean, Boolean);
    do await site.skip(1000);
    while (!(await Promise.race([answered, sleep(50, false)])));
    await site.skip(5 * MINUTE_MS);
    return kim.open((await request).path);
  }

  await whileWorking((await kim.open('/hypervisors')).press('Refresh with a dry run'));
  const coming = await (await kim.open('/nights')).follow('Tue 12 Jan');
  const preview = await whileWorking((await kim.open('/hypervisors/hv2')).press('Erase and reinstall…'));
  const anyTime = await whileWorking(preview.press('Preview again', { outsideWindow: 'true' }));
  const confirmation = await anyTime.press('Start…');
  const run = await whileWorking(confirmation.press('Erase and reinstall', { typed: 'hv2' }));

  expect(coming.text).toMatch(/The plan.*Nightshift should erase and reinstall hv\d, hv\d and hv\d\./);
  expect(confirmation.text).toMatch(/Erase and reinstall hv2\?.*This run would erase hv2/);
  expect(run.text).toContain('Erase and reinstall hv2');
  const { text } = await kim.open('/activity');
  expect(text).toMatch(/kim started the reinstallation of hv2.*?Console/);
  expect(text).not.toMatch(/previewed|dry run of/);
  expect((await kim.open('/runs')).text).not.toContain('outsideWindow=');
});

/** What operators do at night, as browser tests that can run in any variant. Each leaves no question and no freeze behind. */
import type { Browser } from 'playwright-core';
import { expect, it } from 'vitest';
import type { RunPage } from '../../../../src/core/engine/runs/runs.ts';
import { type BrowserUser, type BrowserVariant, openUser } from './browser.ts';
import type { ConsoleSite } from './site.ts';

const QUESTION = 'Restart storage switch stor-sw2 now?';

/** A function, because the site and the browser are opened after the tests are defined. */
type Setting = () => { site: ConsoleSite; browser: Browser; variant: BrowserVariant };

async function signedInAt(setting: Setting, address: string, name = 'kim'): Promise<BrowserUser> {
  const { site, browser, variant } = setting();
  const user = await openUser(browser, variant, site.url);
  await user.page.goto(address);
  await user.signIn(name);
  return user;
}

export function defineShortScenarios(setting: Setting): void {
  it('an operator who opens a question from a mail can sign in and answer it in four taps', async () => {
    const { site, variant } = setting();
    const id = await site.run('restart-switch', 'waiting');
    const kim = await signedInAt(setting, await site.linkInMail(id));
    const tapsOnLink = 1;

    await kim.sees(QUESTION);
    await kim.tap('Yes…');
    await kim.page.locator('.ask').getByText('hv01 to hv06 lose one').waitFor();
    expect(await kim.page.getByRole('dialog').count()).toBe(Number(variant.script));
    await kim.audit();
    await kim.tap('Answer yes');

    await kim.sees('You answered yes.');
    await site.reaches(id, 'succeeded');
    expect(tapsOnLink + kim.taps).toBe(4);
  });

  it('lets an operator freeze all work in two taps', async () => {
    const { site } = setting();
    const kim = await signedInAt(setting, '/jobs');
    kim.taps = 0;

    await kim.tap('Freeze');
    await kim.tap('Freeze all work');

    await kim.sees('Frozen since');
    expect(kim.taps).toBe(2);
    expect(await site.redis.hget('{nightshift}:meta', 'mode')).toBe('freeze');
    await kim.audit();
    await kim.tap('Thaw…');
    await kim.tap('Thaw');
    await kim.sees('The freeze is lifted');
  });

  it('a user who signs in through OpenID Connect gets the permissions of their group', async () => {
    const { site, browser, variant } = setting();
    const user = await openUser(browser, variant, site.url);
    const logIn = async (name: string): Promise<void> => {
      await user.page.context().clearCookies();
      await user.tap('Sign in with single sign-on');
      await user.page.getByLabel('User').fill(name);
      await user.tap('Log in');
    };
    await user.page.goto('/jobs/restart-switch');

    await logIn('guest');
    await user.sees('guest is in none of the groups');
    await user.audit();

    await logIn('network');
    await user.tap('Preview');
    await user.sees('What it would do');
    expect(await user.page.getByRole('link', { name: 'Freeze' }).count()).toBe(0);
    expect((await user.page.request.get('/do/freeze')).status()).toBe(403);

    await user.page.goto('about:blank');
    await site.api('DELETE', '/sessions/network');
    await user.page.goto('/');
    await logIn('oncall');
    await user.sees('Freeze');
  });
}

export function defineLongScenarios(setting: Setting): void {
  it('starts nothing if the cloud changed after the preview, and starts the job from the new preview', async () => {
    const { site, variant } = setting();
    const [first, second] = Object.values(site.simulator.world.state.hypervisors);
    const realRuns = async () =>
      (await site.api<RunPage>('GET', '/runs?job=reboot-hypervisors')).runs.filter(({ acting }) => acting);
    const before = { runs: (await realRuns()).length, boots: [first!.boots, second!.boots] };
    for (const one of [first!, second!]) one.kernels = [one.boot.kernel, `6.1.0-${40 + before.runs}-amd64`];
    const kim = await signedInAt(setting, '/jobs/reboot-hypervisors');
    const start = async (): Promise<void> => {
      await kim.tap('Start…');
      await kim.page.getByRole('button', { name: 'Patch hypervisors' }).click();
    };

    await kim.page.getByLabel('Hosts', { exact: true }).fill('hv01, hv02');
    await kim.tap('Preview');
    await kim.sees('What it would do');
    await site.reaches(new URL(kim.page.url()).searchParams.get('preview')!, 'succeeded');
    if (!variant.script) await kim.page.reload();
    await kim.sees('2 hypervisors need a reboot');
    if (variant.script) {
      const limit = kim.page.getByLabel('Limit', { exact: true });
      await limit.fill('1');
      await kim.sees('this preview no longer applies');
      expect(await kim.page.getByRole('button', { name: 'Start…' }).count()).toBe(0);
      await limit.fill('');
    }
    second!.kernels = [second!.boot.kernel];
    await start();

    await kim.sees('Nothing was started, because the plan has changed');
    await kim.sees('New: 1 hypervisor needs a reboot');
    expect(await realRuns()).toHaveLength(before.runs);
    await kim.audit();

    await start();
    await kim.sees('The run has started.');
    expect(await site.reaches((await realRuns())[0]!.id, 'succeeded')).toMatchObject({
      trigger: { by: 'kim' },
    });
    expect([first!.boots - 1, second!.boots]).toEqual(before.boots);
  });

  it('when two people answer at the same time, only one answer counts, and the second person is told whose it was', async () => {
    const { site } = setting();
    const id = await site.run('restart-switch', 'waiting');
    const [kim, lee] = [
      await signedInAt(setting, `/runs/${id}`),
      await signedInAt(setting, `/runs/${id}`, 'lee'),
    ];
    await Promise.all([kim.tap('Yes…'), lee.tap('No…')]);
    await Promise.all([kim.sees('Answer yes'), lee.sees('Answer no')]);

    await Promise.all([kim.tap('Answer yes'), lee.tap('Answer no')]);

    const [toKim, toLee] = await Promise.all(
      [kim, lee].map(({ page }) => page.locator('#outcome').innerText()),
    );
    const { entries } = await site.api<{ entries: { by: string }[] }>(
      'GET',
      `/activity?run=${id}&search=answered`,
    );
    expect(entries).toHaveLength(1);
    expect([toKim, toLee]).toEqual(
      entries[0]!.by === 'kim'
        ? ['You answered yes.', expect.stringContaining('kim has already answered yes')]
        : [expect.stringContaining('lee has already answered no'), 'You answered no.'],
    );
  });

  it('keeps the session and a half-filled form while the daemon is killed and started again', async () => {
    const { site, variant } = setting();
    const kim = await signedInAt(setting, '/');
    await kim.tap('Freeze');
    await kim.page.getByLabel('Reason').fill('storage is slow');

    await site.killDaemon();
    if (variant.script) await kim.sees('Live updates stopped');
    await site.startDaemon();
    if (variant.script) {
      const id = await site.run('restart-switch', 'waiting');
      await kim.sees(QUESTION);
      await kim.page.locator('#not-live').waitFor({ state: 'hidden' });
      await site.api('POST', `/runs/${id}/cancel`);
    }
    await kim.tap('Freeze all work');

    await kim.sees('kim: storage is slow');
    await site.api('POST', '/thaw');
  });
}

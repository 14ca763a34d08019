/** The questions of a new operator, each answered in the demo's console in at most three clicks from the start page. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { loadState } from '../../../src/simulation/cloud/persistence.ts';
import { TOKEN } from '../../../src/simulation/demo/site.ts';
import { ConsoleClient, type FetchedPage } from '../../core/console/support/client.ts';
import { demos } from './demos.ts';

const { home, demoOnTerminal } = demos();

describe.skipIf(!existsSync('/usr/bin/script'))("in the demo's console, a new operator", () => {
  let operator: ConsoleClient;
  let start: FetchedPage;
  let failedHost: string;

  beforeAll(async () => {
    const demo = demoOnTerminal('--pace', '600');
    await demo.says(/Ctrl-C stops it/);
    const [, url = ''] = await demo.says(/console +(http:[\d/.:]+)\//);
    [, failedHost = ''] = await demo.says(/The demo made (hv\d+) boot its old kernel/);
    operator = await ConsoleClient.signedIn(url, TOKEN);
    start = await operator.open('/');
    return () => demo.interrupt();
  });

  it('in one click, a new operator can see what happened last night', async () => {
    const { text } = await start.follow('View the night');

    expect(text).toMatch(new RegExp(`Nightshift rebooted \\d+ hypervisors\\. ${failedHost} failed`));
    expect(text).toMatch(/Live migrations ?[1-9]\d+ .*Servers stopped ?0 /);
  });

  it("a new operator needs one click to see why the hypervisor hv23 was not rebooted, and two to see the server owners' answers", async () => {
    const night = await start.follow('View the night');

    expect(night.text).toMatch(/Not rebooted.*hv23 ?Blocked.*gpu-308.*Nightshift will wait/);
    expect((await night.follow('hv23')).text).toMatch(/Owners asked.*gpu-308.*@.*gpu-309.*@.*agree/);
  });

  it('with one search, a new operator can find out where the server web-298 was migrated to', async () => {
    const { servers } = loadState(join(home, 'demo/cloud.json'))!.state;
    const { host } = Object.values(servers).find(({ name }) => name === 'web-298')!;

    expect((await operator.open('/search?q=web-298')).text).toMatch(
      new RegExp(`web-298 ?on ${host}, .*live-migrated it from hv\\d+ to ${host}`),
    );
  });

  it('in one click, a new operator can see which post-reboot check failed', async () => {
    expect((await start.follow(failedHost)).text).toMatch(
      /The kernel check failed.*Kernel ?Failed.*6\.1\.0-28/,
    );
  });

  it('in one click, a new operator can see when the reboot campaign will finish', async () => {
    expect((await start.follow('View the night')).text).toMatch(
      /\d+ more should be done by \w{3} \d+ \w{3} \d{4}\./,
    );
  });

  it('in two clicks, a new operator can retry a job on the hosts where it failed', async () => {
    const retry = await (await start.follow('Retry 2 failed hosts…')).press('Retry failed hosts');

    await expect
      .poll(async () => (await operator.open(retry.path)).text, { interval: 500 })
      .toMatch(/Check services, [^,]*Succeeded.*Hosts 2/);
  });
});

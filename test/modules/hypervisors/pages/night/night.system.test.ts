/** A real campaign on a fake cloud, and what an operator can find out about it afterwards in the console. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { explainSubject } from '../../../../../src/core/actions/explain.ts';
import { ConsoleClient } from '../../../../core/console/support/client.ts';
import { OPERATE } from '../../../../core/http/support/server.ts';
import { type NightSite, openNightSite } from '../../support/night-site.ts';

let site: NightSite;
let kim: ConsoleClient;
let campaign: string;
let nightPath: string;

beforeAll(async () => {
  site = await openNightSite();
  ({ campaign, nightPath } = site);
  kim = await ConsoleClient.signedIn(site.url, OPERATE);
});
afterAll(() => site.close());

describe('the night, after a later dry run', () => {
  it('shows the last night of maintenance on the start page, with a link to its details', async () => {
    const start = await kim.open('/');
    const night = await start.follow('View the night');

    expect(start.text).toContain(
      'Nightshift rebooted 1 hypervisor. hv2 failed, and 1 other was not rebooted.',
    );
    expect(night.path).toBe(nightPath);
    expect(night.text).toMatch(/Live migrations ?2 /);
    expect(night.text).toMatch(/hv4 ?Blocked.*gpu-308/);
    expect(night.text).toContain('2 of 4 hypervisors still needed a reboot');
  });

  it('links to the phases, the migrations and the checks of a reboot', async () => {
    const { text } = await (await kim.open(nightPath)).follow('hv1');

    expect(text).toMatch(/Disable: done.*Drain: done.*Reboot: done.*Checks: done.*Enable: done/);
    expect(text).toMatch(/web-298 ?hv3.*Migrated/);
    expect(text).toMatch(/Kernel ?Passed ?The host is running 6\.1\.0-28/);
    expect(text).toContain('Live-migrate web-298');
    expect(text).toContain('Check Placement records of hv1');
  });

  it('the page of a failed reboot says which check failed', async () => {
    const { text } = await kim.open(`/runs/${campaign}~hv2`);

    expect(text).toMatch(/Reboot: done.*Checks: failed.*Enable: skipped/);
    expect(text).toContain('The kernel check failed.');
    expect(text).toMatch(/Kernel ?Failed ?The host is running kernel 6\.1\.0-18 instead of 6\.1\.0-28/);
  });

  it('names the next step for each hypervisor that was not rebooted', async () => {
    const night = await kim.open(nightPath);

    expect(night.text).toMatch(
      /hv2 ?Failed.*Fix the cause, then resume the run\..*hv4 ?Blocked.*Nightshift is waiting/,
    );
    expect((await night.follow('resume the run')).text).toContain(
      'Nightshift will retry the step "Wait for hv2 and run its checks"',
    );
    expect((await kim.open('/hypervisors/hv4')).text).toMatch(/What happens next.*Nightshift is waiting/);
  });

  it('exports the migrations of a reboot so that a spreadsheet cannot run a server name as a formula', async () => {
    const { html: csv } = await (await kim.open(`/runs/${campaign}~hv1`)).follow('Export CSV');

    expect(csv).toMatch(/^web-298,a,hv1,hv3,\d+,.*,migrated,$/m);
    expect(csv).toMatch(/^"'=<img src=""x"">",b,hv1,/m);
  });

  it('the map of hypervisors shows a rebooted hypervisor as patched, also under the earlier name of that filter', async () => {
    expect((await kim.open('/hypervisors?state=rebooted')).text).toMatch(/hv1 ?Patched ?No servers/);
  });

  it("links to the night's page from the HTML morning report", async () => {
    await site.engine.sendMails();
    const report = site.testBed.sent.find(({ subject }) => subject.includes('Action needed: hv2 failed'));

    // The delivery adds this page to the text part.
    expect(report?.path).toBe(nightPath);
    expect(report?.html).toContain(`href="https://console.example${nightPath}"`);
    expect(report?.html).toContain('is back in service');
    expect(report?.html).toContain('nightshift resume hv2');
  });

  it("renders the night's page without broken links, and escapes the names of servers", async () => {
    const paths = new Set(['/nights', nightPath]);
    for (const path of paths) {
      const { status, html } = await kim.open(path);
      expect(status, path).toBe(200);
      expect(html, path).not.toMatch(/<img src="x|undefined|(?<![\w-])NaN(?![\w-])|Infinity|\[object/);
      for (const [, href = ''] of html.matchAll(/href="(\/(?:nights|servers|hypervisors|runs)\/[^"/?#]+)"/g))
        paths.add(href);
    }
    expect([...paths]).toEqual(expect.arrayContaining(['/servers/b', '/hypervisors/hv4']));
  });

  it.each([
    ['/nights/2001-01-01', 200, 'No reboot and no defragmentation was recorded for this night.'],
    ['/nights/2026-02-30', 404, 'named by the date of its evening'],
    ['/nights/yesterday', 404, 'named by the date of its evening'],
    ['/servers/z', 404, 'was not on any hypervisor'],
  ])('the web console answers a request for %s with status %i', async (path, status, text) => {
    expect(await kim.open(path)).toMatchObject({ status, text: expect.stringContaining(text) });
  });
});

describe('a server', () => {
  const why = async (words: string) =>
    JSON.stringify(await explainSubject(site.engine, words, { config: site.config, now: new Date() }));

  it('finds a server by a part of its name, and shows its latest migration', async () => {
    const results = await kim.open('/search?q=web-2');

    expect(results.text).toContain('Nightshift live-migrated it from hv1 to hv3');
    expect((await results.follow('web-298')).text).toContain('This server is on hv3');
  });

  it("lists a server on its hypervisor's page, with the reason why it cannot be migrated", async () => {
    expect((await kim.open('/hypervisors/hv4')).text).toMatch(
      /cannot be live-migrated.*gpu-308.*PCI passthrough/,
    );
  });

  it.each([
    ['web-298', 'Nightshift live-migrated it from hv1 to hv3 for the reboot of hv1.'],
    ['server a', 'Nightshift live-migrated it from hv1 to hv3 for the reboot of hv1.'],
    ['gpu-308', 'Nightshift has no record of moving or stopping this server.'],
    ['twin', '2 servers are called twin'],
  ])('explains a server with the command "why %s"', async (words, answer) => {
    expect(await why(words)).toContain(answer);
  });
});

it('shows the common options of a campaign first, and groups the others under readable labels', async () => {
  expect((await kim.open('/jobs/reboot-hypervisors')).text).toMatch(
    /Limit.*Updates to install.*More options.*Pace and order.*Servers that Nightshift runs on.*Kernels and updates.*Free space in \/boot \(MiB\)/,
  );
});

describe('a run on many hosts', () => {
  it("shows a run on many hosts as a grid with the failed host first, below the selected host's output", async () => {
    const page = await kim.open(`/runs/${site.hostsRun}`);

    expect(page.text).toMatch(/read ?2 of 3 succeeded.*web2 ?Failed ?Not run.*web1/);
    expect(page.text).toMatch(/Output from web2.*No such file.*About this run/);
    expect((await page.follow('web3')).text).toMatch(
      /Output from web3.*read ?Succeeded.*Output of all hosts/,
    );
  });

  it.each([
    ['WEB3', /Output from web3.*Hosts 1 of 3/],
    ['db', /No host matches the filter/],
  ])('filters the grid of hosts by the text "%s"', async (filter, shown) => {
    expect((await kim.open(`/runs/${site.hostsRun}?filter=${filter}`)).text).toMatch(shown);
  });

  it('shows a dismissible card that names the host on which a run failed', async () => {
    const start = await kim.open('/');
    expect(start.text).toContain('Check certificates failed on web2');

    const after = await (await start.follow('Dismiss…')).press('Dismiss this failure');

    expect(after.text).toContain('The failure was dismissed.');
    expect(after.text).not.toContain('Check certificates failed on web2');
    expect((await kim.open('/activity')).text).toContain(
      'dismissed the failure of a run of check-certificates',
    );
  });

  it('retries a run on its failed host in two clicks', async () => {
    const confirmation = await (await kim.open(`/runs/${site.hostsRun}`)).follow('Retry failed hosts…');
    expect(confirmation.text).toContain('The job will run again on web2');

    expect((await confirmation.press('Retry failed hosts')).text).toContain('The retry has started.');
  });
});

/** After any sequence of events, all views of the fleet agree, and none contradicts the latest observation. */

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { explainSubject } from '../../../../../src/core/actions/explain.ts';
import { SHOW_STATUS } from '../../../../../src/core/actions/status.ts';
import { moduleMetrics } from '../../../../../src/core/http/module-metrics.ts';
import { openServer } from '../../../../../src/core/http/server.ts';
import { formatText, type ReportText } from '../../../../../src/core/reports/text.ts';
import { SHOW_FORECAST } from '../../../../../src/modules/hypervisors/actions/campaigns.ts';
import { LIST_HYPERVISORS } from '../../../../../src/modules/hypervisors/actions/hypervisors.ts';
import type { FleetView } from '../../../../../src/modules/hypervisors/outlook/fleet/fleet-view.ts';
import {
  parseHypervisor,
  stateName,
} from '../../../../../src/modules/hypervisors/outlook/fleet/hypervisor-status.ts';
import { needsSomebody } from '../../../../../src/modules/hypervisors/outlook/fleet/obstacles.ts';
import { countPatched } from '../../../../../src/modules/hypervisors/outlook/required-fixes/fix-report.ts';
import { ConsoleClient } from '../../../../core/console/support/client.ts';
import { OPERATE, TOKENS } from '../../../../core/http/support/server.ts';
import {
  type ConfiguredSite,
  type Edit,
  openConfiguredSite,
} from '../../../../support/campaigns/configured-site.ts';
import { CVE, FIXED_KERNEL, NEWER_KERNEL, OLD_KERNEL } from '../../../../support/campaigns/fix-site.ts';
import { USUAL_HOSTS } from '../../../../support/campaigns/simulated-site.ts';

/** Three kernels of each distribution, the oldest first. hv3 runs AlmaLinux. */
const DEB_VERSIONS = ['6.1.176-1', '6.1.177-1', '6.1.178-1'];
const RPM_VERSIONS = ['5.14.0-687.5.1.el9_8', '5.14.0-687.24.1.el9_8', '5.14.0-687.30.1.el9_8'];
const DEBIAN = [OLD_KERNEL, FIXED_KERNEL, NEWER_KERNEL];
const KERNELS = [DEBIAN, DEBIAN, RPM_VERSIONS.map((version) => `${version}.x86_64`)];

function requiring(n: number): Edit {
  const fixedIn = { 'debian 12': { kernel: DEB_VERSIONS[n]! }, 'almalinux 9': { kernel: RPM_VERSIONS[n]! } };
  return { top: { fixes: { [CVE]: { by: '2027-02-01', fixedIn } } } };
}

const TRIALS: Edit['options'][] = [
  { allow: { locked: true } },
  { kernels: ['6.9*'] },
  { maxUptimeDays: 1, limit: 2 },
];

/** `n` is 0, 1 or 2, and chooses a host or a variant. */
const EVENTS = {
  'dry run': (site) => site.dryRun(),
  night: (site) => site.night(),
  async trial(site, n) {
    await site.dryRun();
    const before = verdictsIn(await site.view());
    await site.dryRun(TRIALS[n]);
    expect(verdictsIn(await site.view())).toEqual(before);
  },
  reboot: (site, n) => site.play('reboot-hypervisor', { hypervisor: `hv${n + 1}`, pollMs: 30_000 }),
  async 'failed reboot'(site, n) {
    site.world.state.faults.reboots[`hv${n + 1}`] = 'old kernel';
    await site.play('reboot-hypervisor', { hypervisor: `hv${n + 1}`, pollMs: 30_000 });
    delete site.world.state.faults.reboots[`hv${n + 1}`];
  },
  async resume(site) {
    for (const { name, state, run = '' } of (await site.view()).hypervisors) {
      if (state !== 'failed') continue;
      bootNewestKernel(site, name);
      await site.engine.control.resume(run, { by: 'kim', why: 'repaired' });
      await site.pass(HOUR_MS);
    }
  },
  'edit the advisory': (site, n) => site.edit(requiring(n)),
  'edit the rules': (site, n) => site.edit({ options: { allow: { locked: n === 0 } } }),
  'edit the scope': (site, n) => site.edit({ job: { armed: n > 0 || { aggregates: ['canary'] } } }),
  'colleague installs': ({ hosts }, n) => Object.assign(hosts[n]!, { kernels: KERNELS[n] }),
  'colleague reboots': (site, n) => bootNewestKernel(site, `hv${n + 1}`),
  'colleague switches'({ hosts }, n) {
    const disabled = !hosts[n]!.disabled;
    Object.assign(hosts[n]!, { disabled, disabledReason: disabled ? 'disk swap' : null });
  },
  'colleague locks'({ world }, n) {
    const server = Object.values(world.state.servers)[n]!;
    Object.assign(server, { locked: !server.locked, updatedAt: world.now });
  },
} satisfies Record<string, (site: ConfiguredSite, n: number) => unknown>;

const SURVEYS = new Set(['dry run', 'trial', 'night']);

function bootNewestKernel({ world }: ConfiguredSite, name: string): void {
  const host = world.named(name);
  host.boot = { ...host.boot, id: crypto.randomUUID(), kernel: host.kernels.at(-1)! };
}

function verdictsIn({ hypervisors, forecast }: FleetView) {
  return [
    forecast?.finishAt,
    hypervisors.map(({ name, state, obstacles }) => [name, state, obstacles.map(({ code }) => code)]),
  ];
}

async function expectViewsToAgree(site: ConfiguredSite): Promise<void> {
  const context = site.context();
  // `hypervisors` and `why` read the raw file, and the others the validated configuration.
  const list = (await LIST_HYPERVISORS.run({}, { ...context, config: site.raw() })).map(parseHypervisor);
  const why = (subject: string) =>
    explainSubject(site.engine, subject, { ...context, raw: { config: site.raw() } });
  const status = JSON.stringify(await SHOW_STATUS.run({}, context));
  const { forecast } = await SHOW_FORECAST.run({}, context);
  const metrics = await moduleMetrics(site.engine, context.now, context.config);
  const stuck = list.filter(needsSomebody).length;
  const done = list.filter(({ patched }) => patched).length;
  const unpatched = list.filter((one) => one.unpatchedSince !== undefined || one.state === 'failed').length;

  expect(list).toEqual((await site.view()).hypervisors.map((one) => ({ ...one, shownAs: stateName(one) })));
  for (const { label, state, patched } of list) {
    if (label === 'up-to-date' || label === 'rebooted') expect(patched).toBe(true);
    if (state === 'needs-reboot') expect(patched).toBe(false);
  }
  expect(status).toMatch(new RegExp(`${done} of 3 (is|are) patched`));
  expect(Number(/(\d) needs? somebody to act/.exec(status)?.[1] ?? 0)).toBe(stuck);
  expect(stuck > 0 && /Nothing (else )?needs attention/.test(status)).toBe(false);
  expect(forecast).toMatchObject({ remaining: unpatched, blocked: stuck });
  expect(metrics).toContain(`nightshift_campaign_blocked_hypervisors ${stuck}`);
  for (const { name, obstacles } of list) {
    const told = (await why(name))?.report?.sections?.find(({ key }) => key === 'obstacles')?.items ?? [];
    const codes = new Set(told.map(({ code }) => code));
    // The crash of a patched host is in nobody's way, so it is an item of `status` and no obstacle.
    if (codes.delete('machine-crashed')) expect(status).toContain('machine-crashed');
    expect(codes).toEqual(new Set(obstacles.map(({ code }) => code)));
  }
  const fixed = /state="fixed"\} (\d)/.exec(metrics)?.[1];
  const count = fixed === '3' ? 'All 3 hypervisors' : `${fixed} of 3 hypervisors`;
  expect(status).toContain(count);
  expect((await why(CVE))?.note.why).toContain(count);
}

/** Serves the console, and starts it again after each edit of the configuration, as a reload does. */
function openBrowser(site: ConfiguredSite) {
  const log = { info() {}, warn() {}, error() {} };
  let open: { config: object; client: ConsoleClient; close(): Promise<void> } | undefined;
  return {
    async connect(): Promise<ConsoleClient> {
      const { config } = site.context();
      if (open?.config === config) return open.client;
      await open?.close();
      const server = await openServer({ engine: site.engine, config, log });
      open = {
        config,
        client: await ConsoleClient.signedIn(server.url, OPERATE),
        close: () => server.close(),
      };
      return open.client;
    },
    [Symbol.asyncDispose]: async () => open?.close(),
  };
}

/** Each medium wraps, quotes and capitalises in its own way. */
function normalize(text: ReportText): string {
  return formatText(text, 'UTC').toLowerCase().replaceAll(/\W/g, '');
}

async function expectPagesToAgree(
  { hypervisors, fixes, forecast }: FleetView,
  client: ConsoleClient,
): Promise<void> {
  const read = async (path: string) => normalize((await client.open(path)).text);
  const fleetPage = await read('/hypervisors');
  expect(fleetPage).toContain(normalize(forecast!.headline));
  expect(await read(`/compliance/fixes/${CVE}`)).toContain(normalize(countPatched(fixes[0]!)));
  for (const hypervisor of hypervisors) {
    const { name, obstacles } = hypervisor;
    const page = await read(`/hypervisors/${name}`);
    for (const text of [fleetPage, page])
      expect(text).toContain(normalize(`${name} ${stateName(hypervisor)}`));
    for (const { cause } of obstacles) expect(page).toContain(normalize(cause));
  }
}

/** Returns how many obstacles it has compared. The cause of one may be in a mail of an earlier night instead. */
function expectMailToAgree({ hypervisors, fixes }: FleetView, mail: string, earlier: string): number {
  const stuck = hypervisors.filter(needsSomebody);
  for (const { name } of stuck) expect(mail).toContain(name);
  const obstacles = stuck.flatMap((hypervisor) => hypervisor.obstacles);
  for (const { cause } of obstacles) expect(normalize(`${earlier} ${mail}`)).toContain(normalize(cause));
  if (fixes[0]!.unpatched.length > 0) expect(normalize(mail)).toContain(normalize(countPatched(fixes[0]!)));
  return obstacles.length;
}

/** No host is ever downgraded, so "fixed" must be true at any time. Just after a fleet check, everything must be. */
async function expectTruth(site: ConfiguredSite, isSurveyed: boolean): Promise<void> {
  const {
    hypervisors,
    fixes: [fix],
    site: { armed },
  } = await site.view();
  const required = DEB_VERSIONS.indexOf(String(fix?.fixedIn['debian 12']?.kernel));
  for (const [i, { name, boot, kernels, disabled }] of site.hosts.entries()) {
    const { state, kernel, obstacles } = hypervisors.find((one) => one.name === name)!;
    const hasFix = KERNELS[i]!.indexOf(boot.kernel) >= required;
    const isCalledFixed = fix?.hosts.find((one) => one.name === name)?.state === 'fixed';
    expect(isCalledFixed && !hasFix).toBe(false);
    expect(armed === true && obstacles.some(({ code }) => code === 'not-armed')).toBe(false);
    if (!isSurveyed) continue;
    const isUpToDate = boot.kernel === kernels.at(-1) && !disabled;
    expect([kernel, isCalledFixed, state === 'up-to-date']).toEqual([boot.kernel, hasFix, isUpToDate]);
    expect(obstacles.filter((one) => one.isOutdated)).toEqual([]);
  }
}

it('shows the same true state in every view after each event', { timeout: 600_000 }, async () => {
  let mailedObstacles = 0;
  const event = fc.tuple(fc.constantFrom(...(Object.keys(EVENTS) as (keyof typeof EVENTS)[])), fc.nat(2));
  const property = fc.property(fc.array(event, { minLength: 14, maxLength: 14 }), async (events) => {
    await using site = await openConfiguredSite({
      ...requiring(1),
      options: { limit: 1, maxWaiting: 0 },
    });
    await site.edit({ top: { http: parse(`{ listen: "127.0.0.1:0", ${TOKENS} }`) } });
    for (const [i, host] of site.hosts.entries()) {
      const kernels = KERNELS[i]!.slice(0, 2);
      Object.assign(host, {
        kernels,
        boot: { ...host.boot, kernel: kernels[0] },
        setup: USUAL_HOSTS[i]?.setup,
      });
    }
    await using browser = openBrowser(site);
    await site.dryRun();
    for (const [name, n] of events) {
      const earlier = (await site.mails()).map(({ text }) => text);
      await EVENTS[name](site, n);
      site.world.changed();
      await expectViewsToAgree(site);
      await expectPagesToAgree(await site.view(), await browser.connect());
      const report = (await site.mails()).slice(earlier.length).at(-1);
      if (name === 'night' && report !== undefined)
        mailedObstacles += expectMailToAgree(await site.view(), report.text, earlier.join());
      await expectTruth(site, SURVEYS.has(name));
    }
  });

  const blockedNight: [keyof typeof EVENTS, number][] = [
    ['colleague locks', 0],
    ['night', 0],
  ];
  const newKernelAfterReboot: typeof blockedNight = [
    ['night', 0],
    ['edit the scope', 0],
    ['colleague installs', 0],
    ['reboot', 0],
  ];
  await fc.assert(property, {
    numRuns: 12,
    examples: [[blockedNight], [newKernelAfterReboot]],
    endOnFailure: true,
  });
  expect(mailedObstacles).toBeGreaterThan(0);
});

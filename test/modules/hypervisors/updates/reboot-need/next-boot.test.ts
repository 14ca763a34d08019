/** What a reboot would achieve: the rule, and campaigns that apply it before the drain and before the reboot. */
import { describe, expect, it } from 'vitest';
import { DAY_MS, MINUTE_MS } from '../../../../../src/common/time/duration.ts';
import type { RequiredFix } from '../../../../../src/modules/hypervisors/options/required-fixes.ts';
import type { JudgedHost } from '../../../../../src/modules/hypervisors/updates/package-managers/host-packages.ts';
import { findNextBootProblem } from '../../../../../src/modules/hypervisors/updates/reboot-need/next-boot.ts';
import { FIXED_KERNEL, KERNEL_FIX, OLD_KERNEL, openFixSite } from '../../../../support/campaigns/fix-site.ts';

const VERSIONS = {
  ancient: '5.10.237-1',
  old: '6.1.176-1',
  fixed: '6.1.177-1',
  later: '6.1.178-1',
  unlisted: '6.6.13-1~bpo12+1',
  'old backport': '6.12.90-1~deb12u1',
  'fixed backport': '6.12.95-1~deb12u1',
};
const FIX: RequiredFix = {
  by: '2026-12-01',
  fixedIn: { 'debian 12': { kernel: [VERSIONS.fixed, VERSIONS['fixed backport']] } },
};

function hostWith(running: keyof typeof VERSIONS, nextKernel: string): JudgedHost {
  return {
    manager: 'apt',
    system: 'debian 12',
    bootId: 'boot-1',
    bootedAt: 100,
    runningKernel: VERSIONS[running],
    nextKernel,
    kernels: Object.entries(VERSIONS).map(([release, version]) => ({ release, version })),
    asked: ['kernel'],
    installed: [],
    unfinished: [],
    repositories: { kind: 'known', pending: [], offered: {}, listsAge: 0 },
    checks: { check: 0 },
  };
}

it.each([
  ['fixed', 'old', [], 'undoes-fix'],
  ['fixed', 'ancient', [], 'undoes-fix'],
  ['fixed', 'old backport', [], 'undoes-fix'],
  ['fixed', 'self-built', [], 'undoes-fix'],
  ['unlisted', 'old', [], 'undoes-fix'],
  ['fixed backport', 'unlisted', [], 'undoes-fix'],
  ['fixed', 'unlisted', [], undefined],
  ['later', 'fixed', [], undefined],
  ['old', 'old', [], undefined],
  ['old', 'old', ['fix'], 'misses-fix'],
  ['old', 'fixed', ['fix'], undefined],
  ['old', 'unlisted', ['fix'], undefined],
] as const)(
  'judges a boot from the %s into the %s kernel, meant to bring %j',
  (running, next, intended, kind) => {
    expect(findNextBootProblem(hostWith(running, next), { fixes: { fix: FIX }, intended })?.kind).toBe(kind);
  },
);

it.each([
  ['a lasting mitigation', { check: 'check', apply: 'apply' }, undefined],
  ['a live patch', { check: 'check' }, 'undoes-fix'],
])('judges the return to a vulnerable kernel with %s', (_, mitigation, kind) => {
  expect(
    findNextBootProblem(hostWith('fixed', 'old'), { fixes: { fix: { ...FIX, mitigation } } })?.kind,
  ).toBe(kind);
});

it('judges the kernel that is about to be installed', () => {
  const newKernel = { release: 'new', version: VERSIONS['old backport'] };

  expect(findNextBootProblem(hostWith('fixed', 'fixed'), { fixes: { fix: FIX }, newKernel })).toEqual({
    kind: 'undoes-fix',
    fixes: ['fix'],
    kernel: 'new',
  });
});

describe('a campaign', () => {
  const ONE = { hypervisors: 1 };
  const kernels = [OLD_KERNEL, FIXED_KERNEL];

  it.each([
    ['a boot default that would undo a fix', FIXED_KERNEL, { pinnedKernel: OLD_KERNEL }],
    ['a running installation', OLD_KERNEL, { packages: { lockedUntil: Number.MAX_SAFE_INTEGER } }],
    ['a half-configured package', OLD_KERNEL, { packages: { unfinished: 'libssl3' } }],
  ])('does not disable a host with %s', async (_, kernel, trouble) => {
    await using site = await openFixSite(ONE, {}, KERNEL_FIX);
    Object.assign(site.hosts[0]!, { kernels, boot: { ...site.hosts[0]?.boot, kernel } }, trouble);

    await site.campaign();

    expect([site.wasDisabled(), await site.labels()]).toEqual([false, ['blocked']]);
  });

  it.each([
    ['waits for a short', 3 * MINUTE_MS, 1],
    ['does not reboot during a long', DAY_MS, 0],
  ])('%s installation that begins during the drain', async (_, ms, boots) => {
    await using site = await openFixSite(ONE, {});
    const host = Object.assign(site.hosts[0]!, { kernels });
    const end = site.world.now + ms;
    host.packages = {
      get lockedUntil() {
        return site.wasDisabled() ? end : 0;
      },
    };

    await site.campaign();

    expect([site.wasDisabled(), host.disabled, host.boots]).toEqual([true, false, boots]);
    expect(host.boot.at > end).toBe(boots > 0);
  });

  it.each([
    ['the boot loader keeps its old default', {}, undefined],
    ['that default lacks a required fix', {}, KERNEL_FIX],
    ["the site's update does not bring the fix", { update: 'true' }, KERNEL_FIX],
  ])('stops before the reboot if %s', async (_, options, fix) => {
    await using site = await openFixSite(ONE, { install: 'needed', ...options }, fix);
    site.change({ mirror: { kernel: FIXED_KERNEL }, fault: 'default kernel kept' });

    await site.campaign();

    // Its own boot loader only blocks a host.
    expect(site.hosts[0]).toMatchObject({ boots: 0, disabled: 'update' in options });
  });
});

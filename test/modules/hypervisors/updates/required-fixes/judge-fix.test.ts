import { describe, expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import {
  type RequiredFix,
  RequiredFixesSchema,
} from '../../../../../src/modules/hypervisors/options/required-fixes.ts';
import { readConfiguredSite } from '../../../../../src/modules/hypervisors/options/site.ts';
import { findDeadlineNews } from '../../../../../src/modules/hypervisors/outlook/deadlines/deadline-news.ts';
import { metSituation } from '../../../../../src/modules/hypervisors/outlook/deadlines/deadline-topics.ts';
import type { FleetView } from '../../../../../src/modules/hypervisors/outlook/fleet/fleet-view.ts';
import { listMachines } from '../../../../../src/modules/hypervisors/outlook/fleet/machines.ts';
import { evidenceFiles } from '../../../../../src/modules/hypervisors/outlook/required-fixes/evidence-files.ts';
import {
  fixStatuses,
  isMet,
} from '../../../../../src/modules/hypervisors/outlook/required-fixes/fix-evidence.ts';
import { describeFix } from '../../../../../src/modules/hypervisors/outlook/required-fixes/fix-report.ts';
import { rebootReason } from '../../../../../src/modules/hypervisors/tables/disable-reason.ts';
import type { HostEvidence } from '../../../../../src/modules/hypervisors/tables/fix-evidence.ts';
import type { SeenHypervisor } from '../../../../../src/modules/hypervisors/tables/last-seen.ts';
import { reservedReason } from '../../../../../src/modules/hypervisors/tables/reservations.ts';
import type {
  InstalledPackage,
  JudgedHost,
} from '../../../../../src/modules/hypervisors/updates/package-managers/host-packages.ts';
import { describeUpdates } from '../../../../../src/modules/hypervisors/updates/patched/describe-updates.ts';
import {
  checkedHost,
  withVersionsAtBoot,
} from '../../../../../src/modules/hypervisors/updates/patched/kept-evidence.ts';
import { planUpdates } from '../../../../../src/modules/hypervisors/updates/reboot-need/plan-updates.ts';
import { judgeFix } from '../../../../../src/modules/hypervisors/updates/required-fixes/judge-fix.ts';
import { statusFromRows } from '../../support/stored-facts.ts';

const QEMU = '1:7.2+dfsg-7+deb12u18';
const OLD = { release: '6.1.0-50-amd64', version: '6.1.176-1' };
const NEW = { release: '6.1.0-51-amd64', version: '6.1.177-1' };
const FRESH = { kind: 'known', pending: [], offered: { nginx: ['1.22.1-9'] }, listsAge: 0 } as const;

function qemu(version: string, isActive = true): InstalledPackage {
  const versions = { version: `${version}+b3`, sourceVersion: version };
  return {
    name: 'qemu-system-x86',
    source: 'qemu',
    ...versions,
    installedAt: isActive ? 1 : 200,
    ...(isActive && { atBoot: versions }),
  };
}

const HOST: JudgedHost = {
  manager: 'apt',
  system: 'debian 12',
  bootId: 'boot-1',
  bootedAt: 100,
  runningKernel: OLD.version,
  nextKernel: OLD.release,
  kernels: [OLD],
  asked: ['kernel', 'qemu', 'nginx'],
  installed: [qemu(QEMU)],
  unfinished: [],
  repositories: FRESH,
  checks: {},
};

const requiring = (packages: RequiredFix['fixedIn'][string], system = 'debian 12'): RequiredFix => ({
  by: '2026-12-01',
  fixedIn: { [system]: packages },
});
const KERNEL = requiring({ kernel: [NEW.version, '6.12.95-1~deb12u1'] });
const ALMA = { manager: 'dnf', system: 'almalinux 9.8' } as const;
const ALMA_KERNEL = requiring({ kernel: '5.14.0-611.55.1.el9_7' }, 'almalinux 9');

it.each<[string, RequiredFix, Partial<JudgedHost>, string]>([
  ['the fixed kernel', KERNEL, { runningKernel: NEW.version }, 'active'],
  ['an unfixed kernel of a newer series', KERNEL, { runningKernel: '6.12.90-1~deb12u1' }, 'not-offered'],
  ['a series that is not listed', KERNEL, { runningKernel: '6.16.3-1~bpo12+1' }, 'unlisted-series'],
  [
    'a later minor release',
    ALMA_KERNEL,
    { ...ALMA, runningKernel: '5.14.0-687.5.1.el9_8' },
    'unlisted-series',
  ],
  [
    "Ubuntu's kernel for a cloud",
    requiring({ kernel: '6.8.0-45.45' }),
    { runningKernel: '6.8.0-1010.10' },
    'unlisted-series',
  ],
  ['the fixed kernel booting next', KERNEL, { kernels: [OLD, NEW], nextKernel: NEW.release }, 'installed'],
  ['the old kernel pinned in GRUB', KERNEL, { kernels: [OLD, NEW] }, 'not-next-kernel'],
  ['old package lists', KERNEL, { repositories: { ...FRESH, listsAge: 10 * 86_400 } }, 'old-lists'],
  [
    'lists that could not be refreshed',
    KERNEL,
    { repositories: { ...FRESH, refreshFailure: 'E: down' } },
    'no-lists',
  ],
  ['another distribution', KERNEL, { system: 'debian 13', runningKernel: '6.12.99-1' }, 'unlisted-system'],
  ['the fixed source package', requiring({ qemu: QEMU }), {}, 'active'],
  ['QEMU updated after the boot', requiring({ qemu: QEMU }), { installed: [qemu(QEMU, false)] }, 'installed'],
  ['a version without its epoch', requiring({ qemu: '7.2+dfsg-7+deb12u19' }), {}, 'not-offered'],
  ['a version without its release', requiring({ qemu: '1:7.2+dfsg' }), {}, 'incomplete-version'],
  ['QEMU in a container', requiring({ qemu: QEMU }), { containers: 'libvirt' }, 'in-container'],
  ['no QEMU anywhere in sight', requiring({ qemu: QEMU }), { installed: [] }, 'in-container'],
  [
    'a missing package beside containers',
    requiring({ nginx: '1.22.1-10' }),
    { containers: 'other' },
    'in-container',
  ],
  [
    'an unfinished installation',
    requiring({ qemu: QEMU }),
    { installed: [qemu(QEMU), { ...qemu(QEMU), name: 'qemu-utils' }], unfinished: ['qemu-utils'] },
    'unfinished',
  ],
  ['one of two packages fixed', requiring({ qemu: QEMU, kernel: NEW.version }), {}, 'not-offered'],
])('judges a host with %s', (_, fix, host, kind) => {
  expect(judgeFix(fix, { ...HOST, ...host }).findings[0].kind).toBe(kind);
});

it.each([
  [0, 'mitigated', {}],
  [1, 'not-available', { fix: 'mitigate' }],
  [127, 'not-available', {}],
])('takes the exit code %i of the check for %s', (exit, state, remedies) => {
  const fix = { ...KERNEL, mitigation: { check: 'check', apply: 'apply' } };

  const plan = planUpdates({ ...HOST, checks: { check: exit } }, { fixes: { fix } });

  expect([plan.verdicts.fix?.state, plan.remedies]).toEqual([state, remedies]);
});

it.each([
  ['6.1.0-50*', `an update of the kernel is pending. The option kernels does not allow ${NEW.release}`],
  ['6.1.0-51*', 'an update of the kernel is pending'],
])('says whether the option kernels, set to %s, keeps a new kernel back', (pattern, text) => {
  const update = {
    name: 'linux-image-amd64',
    version: NEW.version,
    kernel: NEW.release,
  };
  const host = { ...HOST, repositories: { ...FRESH, pending: [update] } };

  expect(describeUpdates(planUpdates(host, { install: 'needed', kernels: [pattern] }).status)).toBe(text);
});

describe('the evidence', () => {
  const now = Date.parse('2026-11-27T08:00Z');
  const fix = requiring({ qemu: QEMU });
  const check = (host: JudgedHost, at = now) =>
    checkedHost(host, {
      fixes: { fix },
      ...planUpdates(host, { fixes: { fix } }),
      earlier: undefined,
      now: at,
    });
  const statusWith = (evidence: HostEvidence, change: Partial<SeenHypervisor> = {}, required = fix) => {
    const facts = { seen: { at: 0, up: true, aggregates: [], servers: 1, ...change } };
    const site = readConfiguredSite({ fixes: { fix: required } });
    const machines = listMachines([statusFromRows('=hv1', facts)], {
      controllers: [],
      observed: new Map([['=hv1', { ...facts, evidence }]]),
      estimates: new Map(),
    });
    return fixStatuses(machines, site, now)[0]!;
  };

  it.each([
    [1, 0],
    [9, 1],
  ])(
    'keeps a fix open after a failed check, %i days after its proof, with %i due and in the mail',
    (days, due) => {
      const answer = check(HOST, now - days * DAY_MS);
      const status = statusWith({ answer, failure: { kind: 'no-answer' } });
      const view = {
        observed: new Map(),
        fixes: [status],
        controllers: [],
        manualDeadlines: [],
        dueMachines: status.dueMachines,
        hypervisors: [],
        now,
        zone: 'UTC',
      } as unknown as FleetView;
      const reported = new Map([['fix', { situation: metSituation(status.key), night: '2026-11-01' }]]);

      const { sections } = findDeadlineNews(view, reported, '2026-11-24');

      expect([status.unpatched.length, status.dueMachines.length, sections.length]).toEqual([1, due, due]);
    },
  );

  it.each([
    ['was patched', HOST, 'fix is no longer confirmed', 'found the fix, but is too old to count'],
    [
      'lacked the fix',
      { ...HOST, installed: [qemu('1:7.2+dfsg-7+deb12u1')] },
      'fix is overdue on =hv1',
      'has passed for',
    ],
  ])(
    'says what is known of a host that %s at its last check, nine days ago',
    (_, host, subject, sentence) => {
      const status = statusWith({ answer: check(host, now - 9 * DAY_MS) });
      const dueMachines = status.dueMachines.map((machine) => ({ ...machine, dueAt: now - DAY_MS }));
      const fixes = [{ ...status, dueMachines }];
      const view = {
        observed: new Map(),
        fixes,
        controllers: [],
        manualDeadlines: [],
        dueMachines,
        hypervisors: [],
        now,
        zone: 'UTC',
      };

      const { subjects, sections } = findDeadlineNews(view as unknown as FleetView, new Map(), '2026-11-24');

      expect(subjects).toEqual([subject]);
      expect(sections[0]?.items?.[0]?.text).toContain(sentence);
    },
  );

  it('counts a protected host as due if it is in service after a failed reboot', () => {
    const failure = { kind: 'no-answer', afterReboot: true } as const;

    expect(statusWith({ answer: check(HOST, now), failure }).dueMachines).toHaveLength(1);
  });

  it.each([
    ['hypervisor', 0],
    ['controller', 1],
  ])('counts a protected %s that is left as failed after its reboot as %i due', (kind, due) => {
    const { hosts } = statusWith({ answer: check(HOST), failure: { kind: 'no-answer', afterReboot: true } });
    const obstacle = {
      code: 'reboot-failed',
      who: 'operator',
      cause: '',
      since: 0,
      nextStep: '',
      actions: [],
    } as const;
    const machine = { ...hosts[0]!, isController: kind === 'controller', obstacles: [obstacle] };

    expect(fixStatuses([machine], readConfiguredSite({ fixes: { fix } }), now)).toMatchObject([
      { unpatched: { length: 1 }, dueMachines: { length: due } },
    ]);
  });

  it('keeps a package fixed that is updated again in the same boot, but not in another', () => {
    const later = { ...HOST, installed: [qemu('1:7.2+dfsg-7+deb12u19', false)] };
    const judge = (host: JudgedHost) =>
      judgeFix(fix, { ...host, ...withVersionsAtBoot(host, check(HOST)) }).state;

    expect([judge(later), judge({ ...later, bootId: 'boot-2' })]).toEqual(['fixed', 'needs-reboot']);
  });

  it.each([
    ['a fresh answer', statusWith({ answer: check(HOST) }), true],
    ['an old answer', statusWith({ answer: check(HOST, Date.parse('2026-11-18')) }), false],
    [
      'an answer for another version',
      statusWith({ answer: check(HOST) }, {}, requiring({ qemu: '1:7.2+dfsg-8' })),
      false,
    ],
    ['a later check that failed', statusWith({ answer: check(HOST), failure: { kind: 'no-answer' } }), false],
    ['a disabled host with a server', statusWith({}, { disabled: 'repair' }), false],
    ['a disabled and empty host', statusWith({}, { disabled: 'repair', servers: 0 }), true],
    [
      'a host that is kept empty until the morning',
      statusWith(
        {},
        {
          disabled: reservedReason({
            run: 'defragment-hypervisors~1',
            until: Date.parse('2026-11-28T05:00:00Z'),
          }),
          servers: 0,
        },
      ),
      false,
    ],
    [
      'a host that is drained for its reboot',
      statusWith({}, { disabled: rebootReason('reboot-hypervisor~1'), servers: 0 }),
      false,
    ],
  ])('decides from %s whether the fix is met', (_, status, met) => {
    expect(isMet(status)).toBe(met);
  });

  it('is reported with the deadline and the next step', () => {
    const { headline, sections } = describeFix(
      statusWith({ answer: check({ ...HOST, installed: [qemu('1:7.2+dfsg-7')] }) }),
      { now, zone: 'UTC' },
    );

    expect(headline).toBe(
      '0 of 1 hypervisors are patched against fix. The deadline of Tue 1 Dec will be missed for =hv1 unless somebody acts. Campaigns cannot patch =hv1 until an operator acts.',
    );
    expect(sections[0]?.items?.[0]?.text).toBe(
      `The repositories do not have qemu ${QEMU}. Update the mirror or select a newer snapshot, or apply a mitigation.`,
    );
  });

  it('says that it is met if the only unprotected host is disabled and empty', () => {
    const { headline } = describeFix(statusWith({}, { disabled: 'repair', servers: 0 }), {
      now,
      zone: 'UTC',
    });

    expect(headline).toContain('1 other is disabled and empty, so the fix is met.');
  });

  it('has no cell that a spreadsheet would run', () => {
    expect(evidenceFiles(statusWith({})).csv.content).toContain("\n'=hv1,unknown,false,");
  });
});

it.each([
  ['no way to be met', {}, []],
  ['an unknown distribution', { 'debain 12': { kernel: NEW.version } }, ['fixedIn', 'debain 12']],
  [
    'the release of a Debian kernel',
    { 'debian 12': { kernel: '6.1.0-51' } },
    ['fixedIn', 'debian 12', 'kernel'],
  ],
  [
    'a kernel with its flavour',
    { 'ubuntu 24.04': { kernel: '6.8.0-45-generic' } },
    ['fixedIn', 'ubuntu 24.04', 'kernel'],
  ],
  ['a sentence', { 'rocky 9': { kernel: '5.14.0-687.el9 or later' } }, ['fixedIn', 'rocky 9', 'kernel']],
  ["the kernel's package", { 'debian 12': { linux: NEW.version } }, ['fixedIn', 'debian 12', 'linux']],
  ['shell syntax', { 'debian 12': { 'a;b': '1-1' } }, ['fixedIn', 'debian 12', 'a;b']],
])('refuses a fix with %s', (_, fixedIn, path) => {
  const { error } = RequiredFixesSchema.safeParse({ 'CVE-1': { by: '2026-12-01', fixedIn } });

  expect(error?.issues.map((issue) => issue.path)).toEqual([['CVE-1', ...path]]);
});

describe('a host whose QEMU was built from a second source', () => {
  const HWE = { ...qemu(QEMU), name: 'qemu-system-x86-hwe', source: 'qemu-hwe' };
  const TOOLS = { ...qemu(QEMU), name: 'qemu-utils' };
  const LIBVIRT = { ...qemu(QEMU), name: 'libvirt0', source: 'libvirt' };

  it.each([
    { names: ['qemu-system-x86'], installed: [HWE], state: 'unknown' },
    { names: ['qemu'], installed: [HWE, TOOLS], state: 'unknown' },
    { names: ['qemu-hwe'], installed: [qemu(QEMU)], state: 'unknown' },
    { names: ['qemu-system-x86', 'qemu-hwe'], installed: [HWE], state: 'fixed' },
    { names: ['libvirt-python'], installed: [HWE, LIBVIRT], state: 'not-affected' },
  ])('is $state under a fix for $names', ({ names, installed, state }) => {
    const offered = Object.fromEntries(names.map((name) => [name, [QEMU]]));
    const host = { ...HOST, asked: names, installed, repositories: { ...FRESH, offered } };

    const verdict = judgeFix(requiring(Object.fromEntries(names.map((name) => [name, QEMU]))), host);

    expect(verdict.state).toBe(state);
    if (state === 'unknown')
      expect(verdict.findings[0]).toEqual({ kind: 'other-source', package: installed[0]!.source });
  });
});

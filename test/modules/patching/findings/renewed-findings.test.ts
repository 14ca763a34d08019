/** Which histories of reports give a finding a new deadline. */
import { expect, it } from 'vitest';
import type { ReportedHost } from '../../../../src/modules/patching/polls/patch-feed.ts';
import { NoticeSite, said } from '../support/notices.ts';
import { dayAfter, finding, host, Memory, policy, poll, servers } from '../support/polls.ts';

/** Undefined: the feed does not list the server. */
type Report = Partial<ReportedHost> | undefined;

const SITE = { servers: servers('web'), policy: policy() };
const [PENDING, REBOOTED] = [{ rebootRequired: true }, { rebootRequired: false }];
const CVE = { findings: [finding('CVE-1', { needsReboot: true })] };
const running = (build: string, more: Report = PENDING): Report => ({ ...more, kernel: `5.14.0-${build}` });
const counts = (...numbers: number[]): Report[] => numbers.map((securityUpdates) => ({ securityUpdates }));

function pollOn(day: number, report: Report, listsClean = true) {
  const hosts = report ? [host('web', [], { lastReport: dayAfter(day).toISOString(), ...report })] : [];
  return poll(dayAfter(day), hosts, { listsClean });
}

/** Returns the day from which the finding counts after a poll on each day. */
function startAfter(reports: readonly Report[], listsClean = true): number {
  const memory = new Memory(SITE);
  for (const [day, report] of reports.entries()) {
    memory.see(pollOn(day, report, listsClean));
    expect(memory.see(pollOn(day, report, listsClean)).next.size, 'changes by the same poll').toBe(0);
  }
  const { since } = memory.rows.get('web')!.cases[0]!;
  return reports.findIndex((_, day) => dayAfter(day).getTime() === Date.parse(since));
}

it.each<[string, Report[]]>([
  ['a flag returns after its finding was closed', [PENDING, REBOOTED, REBOOTED, PENDING]],
  ['a flag returns after one clean report', [PENDING, REBOOTED, PENDING]],
  ['a lower count follows one clean report', counts(3, 0, 1)],
  ['a count is lower than the last, although not than the first', counts(1, 9, 0, 2)],
  ['a higher count follows two clean reports', counts(3, 0, 0, 5)],
  ['a newer kernel was booted between two polls', [running('611.9.1.el9_7'), running('611.13.1.el9_7')]],
  ['the first update of a release was booted', [running('611.el9'), running('611.5.1.el9_7')]],
  ['a newer kernel was booted during a gap', [running('1'), undefined, running('2')]],
])('starts a new deadline if %s', (_, reports) => {
  expect(startAfter(reports)).toBe(reports.length - 1);
});

it.each<[string, Report[], boolean?]>([
  ['a CVE returns', [CVE, {}, {}, CVE]],
  ['a CVE outlasts a newer kernel', [running('1', { ...CVE, ...PENDING }), running('2', CVE)]],
  ['the feed has a gap', [PENDING, undefined, undefined, PENDING]],
  ['a list of vulnerable servers lacks it once', [PENDING, undefined, PENDING], false],
  ['a list of vulnerable servers lacks it twice', [PENDING, undefined, undefined, PENDING], false],
  ['a restarted exporter lacks the flag', [running('1'), {}, {}, running('1')]],
  ['the same kernel was booted', [running('1'), running('1')]],
  ['another flavour was booted', [running('1-generic'), running('1-lowlatency')]],
  ['an older kernel was booted, and then the previous one', [running('2'), running('1'), running('2')]],
  ['the kernel was not known before', [PENDING, running('2')]],
  ['a count has only fallen', counts(3, 1)],
  ['the same count follows one clean report', counts(140, 0, 140)],
  ['a count grows between single clean reports', counts(140, 0, 141, 0, 142)],
  ['the same count follows one clean report and a gap', [...counts(140, 0), undefined, ...counts(140)]],
])('keeps the deadline if %s', (_, reports, listsClean = true) => {
  expect(startAfter(reports, listsClean)).toBe(0);
});

it('lists the new reboot in the next reminder of the pending updates, which keep their deadline', () => {
  const site = new NoticeSite(SITE);
  const on = (day: number, build: string) =>
    said(site.see(pollOn(day, running(build, { ...PENDING, securityUpdates: 2 }))).owners);
  on(0, '1');

  expect(on(3, '2')).toEqual(['grace alice@alpha.example']);
  expect(on(7, '2')).toEqual([
    'reminder alice@alpha.example: web reboot-required=first security-updates=reminder',
  ]);
  expect(on(10, '2')).toEqual(['grace alice@alpha.example']);
});

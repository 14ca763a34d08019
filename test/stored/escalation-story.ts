/**
 * Six servers in the middle of their escalations. `escalation-0.9.0.json` has the patch tables that the job `patch-compliance` of
 * release 0.9.0 wrote when it had read this feed on each day up to `UPGRADE_DAY`, and had accepted a reply on day 3.
 */
export const UPGRADE_DAY = 17;
export const SERVERS = ['old', 'late', 'fresh', 'untold', 'granted', 'urgent'];
export const OPTIONS = { policy: { timezone: 'UTC', preset: 'recommended', waitForAutoUpdates: '3d' } };

/** The day of each server's first finding. Day 0 is a Friday, and a new kernel comes every third day. */
const FIRST_DAYS = [-3, 0, 12, 15, 0, 15];

export function feedOn(day: number, lastReport: string) {
  return SERVERS.map((hostname, n) => {
    const days = Array.from({ length: 20 }, (_, step) => 3 * step - 3).filter(
      (each) => FIRST_DAYS[n]! <= each && each <= day,
    );
    const tagOf = (each: number) => (hostname === 'urgent' && each === 15 ? 'EGI-Critical' : 'High');
    const findings = days.map((each) => ({
      id: `CVE-2026-${1003 + each}`,
      tags: [tagOf(each)],
      package: 'kernel',
    }));
    return { hostname, lastReport, findings };
  });
}

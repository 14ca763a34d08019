/** Text for findings and server states: dates, exemptions, resolution, and why a server is skipped. */
import { describe, expect, it } from 'vitest';
import { formatFinding, formatStatus } from '../../../../src/modules/patching/findings/format-finding.ts';
import { rowEvaluator } from '../../../../src/modules/patching/reports/server-status.ts';
import { dayAfter, FIRST_POLL, finding, host, Memory, policy, poll, servers } from '../support/polls.ts';

const CVE = 'CVE-2026-1';
const ZONE = 'Europe/London';
const exemption = { cve: CVE, reason: 'vendor fix is due', approvedBy: 'kim', until: '2026-12-11' };
const memory = () => new Memory({ servers: servers('web'), policy: policy() });
const shown = (day: number, tags = ['High']) => poll(dayAfter(day), [host('web', [finding(CVE, { tags })])]);
const said = (evaluation: ReturnType<Memory['see']>) =>
  evaluation.servers.get('web')!.findings.map((each) => formatFinding(each, ZONE));

describe('formatFinding', () => {
  it('has the dates when it was first seen and is due', () => {
    expect(said(memory().see(shown(0)))).toEqual([
      'CVE-2026-1: first seen Fri 20 Nov 2026, due by Fri 4 Dec 2026 17:00 GMT',
    ]);
  });

  it('names an exemption and its reason', () => {
    expect(said(memory().see(shown(0), { exemptions: [exemption] }))).toEqual([
      'CVE-2026-1: first seen Fri 20 Nov 2026, exempt until Fri 11 Dec 2026 23:59 GMT (vendor fix is due; kim)',
    ]);
  });

  it('lists changes and the resolution', () => {
    const site = memory();
    site.see(shown(0));
    const worse = said(site.see(shown(1, ['Critical'])));
    const missed = said(site.see(poll(dayAfter(2), [])));
    const over = said(site.see(poll(dayAfter(3), [])));
    const back = said(site.see(shown(4, ['Critical'])));

    const first = 'CVE-2026-1: first seen Fri 20 Nov 2026';
    const due = 'due by Sat 28 Nov 2026 17:00 GMT, due sooner since Sat 21 Nov 2026';
    expect([worse, missed, over, back]).toEqual([
      [`${first}, ${due}`],
      [`${first}, ${due}, not shown by the latest report`],
      [`${first}, resolved Mon 23 Nov 2026, due sooner since Sat 21 Nov 2026`],
      [`${first}, ${due}, reopened Tue 24 Nov 2026 with its old due date`],
    ]);
  });
});

describe('formatStatus', () => {
  const standing = (...args: Parameters<Memory['see']>) =>
    formatStatus(
      memory()
        .see(...args)
        .servers.get('web')!,
      ZONE,
    );

  it('has the state of a server and the first due date', () => {
    const two = poll(FIRST_POLL, [host('web', [CVE, finding('CVE-2026-2', { tags: ['Critical'] })])]);

    expect(standing(two)).toBe('is vulnerable: 2 findings, the first due by Fri 27 Nov 2026 17:00 GMT');
    expect(standing(two, { exemptions: [exemption] })).toBe(
      'is vulnerable: 1 finding, the first due by Fri 27 Nov 2026 17:00 GMT, 1 exempt',
    );
    expect(standing(poll(FIRST_POLL, [host('web')]))).toBe('complies with the policy');
  });

  it('says why a server is not evaluated', () => {
    const young = servers('web').map((each) => ({ ...each, createdAt: FIRST_POLL.toISOString() }));

    expect(standing(shown(0), { servers: young })).toBe(
      'has an unknown state: the server is younger than 7d, so it is left alone',
    );
    expect(standing(poll(FIRST_POLL, [], { listsClean: true }))).toBe(
      'has an unknown state: pakiti does not list the server',
    );
  });
});

describe('evaluatedRow', () => {
  it('evaluates stored findings like the last poll, but none of them is `shown`', () => {
    const site = memory();
    const evaluated = site.see(shown(0), { exemptions: [exemption] }).servers.get('web')!;
    const { shown: _, ...unshown } = evaluated.findings[0]!;

    const about = { policy: site.site.policy, exemptions: [exemption], zone: 'UTC', now: dayAfter(0.5) };
    expect(rowEvaluator(about)(site.rows.get('web')!, servers('web')[0]!)).toEqual([unshown]);
  });
});

/** Evaluating stored findings between polls. */
import { describe, expect, it } from 'vitest';
import { rowEvaluator } from '../../../../src/modules/patching/reports/server-status.ts';
import { dayAfter, finding, host, Memory, policy, poll, servers } from '../support/polls.ts';

const CVE = 'CVE-2026-1';
const exemption = { cve: CVE, reason: 'vendor fix is due', approvedBy: 'kim', until: '2026-12-11' };
const memory = () => new Memory({ servers: servers('web'), policy: policy() });
const shown = (day: number, tags = ['High']) => poll(dayAfter(day), [host('web', [finding(CVE, { tags })])]);

describe('rowEvaluator', () => {
  it('evaluates stored findings in the same way as the last poll did, but without the details from the feed', () => {
    const site = memory();
    const evaluated = site.see(shown(0), { exemptions: [exemption] }).servers.get('web')!;
    const { shown: _, ...unshown } = evaluated.findings[0]!;

    const about = { policy: site.site.policy, exemptions: [exemption], zone: 'UTC', now: dayAfter(0.5) };
    expect(rowEvaluator(about)(site.rows.get('web')!, servers('web')[0]!)).toEqual([unshown]);
  });
});

/** A hypervisor can be patched and still ask for a reboot. Reports that count it as patched must not call it unpatched. */
import { describe, expect, it } from 'vitest';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import { formatInstants, toIso } from '../../../../src/common/time/instant.ts';
import { obstacleSections } from '../../../../src/modules/hypervisors/actions/why/present-state.ts';
import { describeAudit } from '../../../../src/modules/hypervisors/audit/audit-report.ts';
import { dateFindings } from '../../../../src/modules/hypervisors/audit/compare-audits.ts';
import { nightMail } from '../../../../src/modules/hypervisors/campaign/reports/night-mail.ts';
import { describeRoundCost } from '../../../../src/modules/hypervisors/campaign/reports/round-cost.ts';
import { factsOfObstacles } from '../../../../src/modules/hypervisors/campaign/reports/standing-facts.ts';
import {
  groupObstructed,
  OBSTRUCTED_INSTANTS,
  obstructedSections,
} from '../../../../src/modules/hypervisors/outlook/fleet/obstructed.ts';
import { NEEDS_REBOOT, SEEN_AT, statusFromRows } from '../support/stored-facts.ts';

const NOW = SEEN_AT + 8 * DAY_MS;

/** Somebody else has disabled it, and it has asked for a reboot for eight days. */
function stuck(name: string, isPatched: boolean, disabled = 'disk swap') {
  return statusFromRows(name, {
    seen: {
      at: NOW,
      up: true,
      aggregates: [],
      servers: 4,
      disabled,
      answer: NEEDS_REBOOT,
      unpatched: { since: SEEN_AT },
    },
    patchVerdict: { openUpdates: [], doubt: isPatched ? undefined : 'not-checked' },
  });
}

function reportsOn(hosts: readonly ReturnType<typeof stuck>[]) {
  const obstructed = groupObstructed(hosts);
  const looked = { at: toIso(NOW), unasked: {} };
  const audit = { ...looked, hypervisors: hosts.length, servers: 4, ...dateFindings([], new Map(), looked) };
  const plan = { order: [], waits: [], held: [], later: [] };
  const unpatched = formatInstants(obstructed, OBSTRUCTED_INSTANTS);
  const { headline, sections } = describeAudit({ ...audit, unpatched }, 20);
  const mailed = Object.fromEntries(
    obstructed.flatMap((group) => factsOfObstacles(group, NOW)).map((fact) => [fact, '2026-11-20']),
  );
  const fleet = { progress: [], gains: {}, replies: [], replyIds: [], mailed };
  return {
    why: obstacleSections(hosts.at(-1)!, NOW),
    obstacles: obstructedSections(obstructed, NOW).flatMap(({ items, summary }) => summary ?? items),
    dryRun: [describeRoundCost({ obstructed }, { dates: {} }, 'UTC').request],
    audit: headline,
    auditTitles: sections.map(({ title }) => title),
    reminder: nightMail(
      { plan, limit: 1000, outcomes: [], obstructed, zone: 'UTC', at: NOW },
      { date: '2026-11-27', operators: ['ops@example.org'], fleet },
    )?.mail.subject,
  };
}

describe.each([
  ['one hypervisor', (isPatched: boolean) => [stuck('hv9', isPatched)]],
  ['two with the same obstacle', (isPatched: boolean) => [stuck('hv1', false), stuck('hv9', isPatched)]],
  [
    'many with a common cause',
    (isPatched: boolean) => [
      ...[1, 2, 3, 4, 5, 6].map((n) => stuck(`hv${n}`, false, `disk ${n}`)),
      stuck('hv9', isPatched),
    ],
  ],
])('the reports on %s', (_, hosts) => {
  it.each([false, true])('say "unpatched" only if that is true of all (hv9 is patched: %s)', (isPatched) => {
    for (const [name, report] of Object.entries(reportsOn(hosts(isPatched)))) {
      const text = JSON.stringify(report);
      expect(text, name).toMatch(isPatched ? /needed a reboot|somebody/i : /patched/);
      expect(/unpatched (for|until)|not (be )?patched/i.test(text), name).toBe(!isPatched);
    }
  });
});

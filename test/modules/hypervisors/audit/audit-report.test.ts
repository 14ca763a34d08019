/** The audit report shows new, old and resolved findings, and never counts an unchecked one as resolved. */

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { renderSections } from '../../../../src/core/reports/render-text.ts';
import type { AuditFinding, AuditKind } from '../../../../src/modules/hypervisors/audit/audit-finding.ts';
import {
  auditResult,
  auditSubject,
  describeAudit,
} from '../../../../src/modules/hypervisors/audit/audit-report.ts';
import {
  type Audit,
  dateFindings,
  findingKey,
  hasChanged,
  type KnownFinding,
} from '../../../../src/modules/hypervisors/audit/compare-audits.ts';

const AT = '2026-11-24T07:00:00.000Z';
const BEFORE = '2026-11-20T07:00:00.000Z';

function finding(kind: AuditKind, id: string, more: Partial<AuditFinding> = {}): AuditFinding {
  return { kind, id, subject: id, why: `${id} is wrong`, ...more };
}

function known(kind: AuditKind, id: string): [string, KnownFinding] {
  return [findingKey({ kind, id }), { kind, subject: id, since: BEFORE }];
}

function audit(
  findings: readonly AuditFinding[],
  before: readonly [string, KnownFinding][] = [],
  unasked: Audit['unasked'] = {},
): Audit {
  const looked = { at: AT, unasked };
  return { ...looked, hypervisors: 2, servers: 30, ...dateFindings(findings, new Map(before), looked) };
}

it('shows the age of each audit finding, and which findings are new or resolved', () => {
  const { headline, sheet, sections } = describeAudit(
    audit(
      [
        finding('error', 'web-1', { look: 'openstack server show web-1' }),
        finding('resize', 'db-1', { since: BEFORE, repair: 'openstack server resize confirm db-1' }),
        finding('disabled', 'hv1', { first: 'Ask Kim' }),
      ],
      [known('disabled', 'hv1'), known('down', 'hv2')],
    ),
    20,
  );

  expect(headline).toBe(
    '3 problems were found on 2 hypervisors with 30 servers. 2 are new and 1 earlier problem is resolved.',
  );
  expect(sheet?.rows).toEqual([
    ['server in ERROR', 1, 1, 0],
    ['unconfirmed resize', 1, 1, 0],
    ['compute services that are down', 0, 0, 1],
    ['disabled hypervisor', 1, 0, 0],
  ]);
  expect(renderSections(sections, { zone: 'Asia/Kolkata' }).filter(Boolean)).toEqual([
    'Server in ERROR',
    '  web-1  web-1 is wrong. No earlier audit has reported this.',
    '         Inspect it:  openstack server show web-1',
    'Unconfirmed resize',
    '  db-1  db-1 is wrong. This began on Fri 20 Nov 2026 12:30 GMT+5:30.',
    '        Repair it:  openstack server resize confirm db-1',
    'Disabled hypervisor',
    '  hv1  hv1 is wrong. An audit first saw this on Fri 20 Nov 2026. Ask Kim.',
    'Resolved since the last audit',
    '  hv2  Compute service that is down',
  ]);
});

it.each<[string, Audit, string]>([
  ['nothing is found', audit([]), 'No problems were found on 2 hypervisors with 30 servers.'],
  [
    'nothing has changed',
    audit([finding('down', 'hv1')], [known('down', 'hv1')]),
    '1 problem was found on 2 hypervisors with 30 servers. Nothing has changed since the last audit.',
  ],
  [
    'all findings are resolved',
    audit([], [known('down', 'hv1')]),
    'No problems were found on 2 hypervisors with 30 servers. 1 earlier problem is resolved.',
  ],
])('summarises the audit in its headline when %s', (_, given, headline) => {
  expect(describeAudit(given, 20).headline).toBe(headline);
});

it('does not report findings as resolved if their check was skipped, and says why it was skipped', () => {
  const given = audit([], [known('kernel', 'hv1'), known('pinned', 'hv2')], {
    kernel: 'askHosts=false',
    pinned: 'askHosts=false',
    error: 'a cell is down',
  });

  expect(given.gone).toEqual([]);
  expect(hasChanged(given)).toBe(false);
  expect(describeAudit(given, 20).sections.at(-2)?.items).toMatchObject([
    { facts: { kinds: ['error'] }, text: expect.stringContaining('cell is down') },
    { facts: { kinds: ['kernel', 'pinned'] }, text: expect.stringContaining('askHosts=false') },
  ]);
});

it('truncates a long list of findings and counts the rest', () => {
  const many = audit(Array.from({ length: 25 }, (_, n) => finding('error', `web-${n}`)));

  const items = describeAudit(many, 20).sections.flatMap((section) => section.items ?? []);

  expect(items).toHaveLength(21);
  expect(items.at(-1)?.text).toContain('5 more');
  expect(auditResult(many)).toMatchObject({ left: 0 });
});

it('puts the numbers of new and resolved findings in the email subject', () => {
  const subject = auditSubject(audit([finding('error', 'web-1')], [known('down', 'hv1')]));

  expect(subject).toBe('The audit found 1 new problem, and 1 is resolved');
});

it('truncates the JSON result of an audit to the size limit and counts the omitted findings', () => {
  const why = 'w'.repeat(400);
  const many = audit(Array.from({ length: 500 }, (_, n) => finding('error', `web-${n}`, { why })));

  const result = auditResult(many);

  expect(result.findings.length + result.left).toBe(500);
  expect(JSON.stringify(result).length).toBeLessThan(60_000);
});

const KINDS: AuditKind[] = ['error', 'orphan', 'down', 'kernel'];
const keys = fc.uniqueArray(fc.tuple(fc.constantFrom(...KINDS), fc.nat(5)), { selector: String });

it('reports no new or resolved findings if the cloud has not changed', async () => {
  await fc.assert(
    fc.property(keys, keys, (old, now) => {
      const findings = now.map(([kind, n]) => finding(kind, `x${n}`));
      const first = audit(
        findings,
        old.map(([kind, n]) => known(kind, `x${n}`)),
      );
      const remembered = new Map<string, KnownFinding>(old.map(([kind, n]) => known(kind, `x${n}`)));
      for (const each of first.findings) if (each.isNew) remembered.set(findingKey(each), each);
      for (const { key } of first.gone) remembered.delete(key);

      const again = dateFindings(findings, remembered, { at: '2026-11-25T07:00:00.000Z', unasked: {} });

      const fresh = first.findings.filter(({ isNew }) => isNew).length;
      expect(fresh + old.length - first.gone.length).toBe(now.length);
      expect(again.gone).toEqual([]);
      expect(again.findings.map(({ since }) => since)).toEqual(first.findings.map(({ since }) => since));
      expect(hasChanged({ ...first, ...again })).toBe(false);
    }),
  );
});

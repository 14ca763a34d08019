/** The cards about vulnerabilities on the page of a hypervisor: its required fixes, and what the patch feeds report. */

import { formatList } from '../../../../common/format.ts';
import { card, itemList } from '../../../../core/console/parts/blocks.ts';
import type { HtmlContent } from '../../../../core/console/parts/html.ts';
import type { Visit } from '../../../../core/console/visit.ts';
import { formatFinding, HYPERVISOR_FINDINGS } from '../../../openstack/fleet/hypervisor-findings.ts';
import { fixPath } from '../../outlook/required-fixes/fix-report.ts';
import { describeEvidence } from '../../updates/required-fixes/describe-finding.ts';
import { fixStateBadge } from '../deadlines/fix.ts';

export function hypervisorFixesCard({ overview }: Visit, name: string): HtmlContent {
  const items = overview.fixes.flatMap(({ id, hosts }) => {
    const host = hosts.find((machine) => machine.name === name);
    return host
      ? [{ name: id, href: fixPath(id), aside: fixStateBadge(host), detail: describeEvidence(host) }]
      : [];
  });
  return items.length > 0 && card('Required fixes', itemList(items));
}

export async function feedFindingsCard({ control }: Visit, name: string): Promise<HtmlContent> {
  const items = [...(await control.rows(HYPERVISOR_FINDINGS))].flatMap(([feed, byHypervisor]) => {
    const findings = Object.hasOwn(byHypervisor, name) ? byHypervisor[name] : undefined;
    return findings
      ? [{ name: `From the feed ${feed}`, detail: formatList(findings.map(formatFinding), 20) }]
      : [];
  });
  return items.length > 0 && card('Findings', itemList(items));
}

/** Tells operators which soft server groups the drains of a night cannot respect. */

import { formatList } from '../../../../common/format.ts';
import type { ReportItem, ReportSection } from '../../../../core/reports/report.ts';
import type { StrainedGroup } from '../../../openstack/fleet/soft-groups.ts';
import { SHOWN } from './report-sections.ts';

const WORDS = [
  {
    policy: 'soft-anti-affinity',
    kind: 'soft anti-affinity',
    past: 'now share a hypervisor',
    planned: 'would share a hypervisor',
    cause: 'no other suitable hypervisor has room',
  },
  {
    policy: 'soft-affinity',
    kind: 'soft affinity',
    past: 'are now on different hypervisors',
    planned: 'would be on different hypervisors',
    cause: 'a member cannot move, or no suitable hypervisor has room for all',
  },
] as const;

export function softGroupsSection(
  strained: readonly StrainedGroup[] | undefined,
  tense: 'past' | 'planned',
): ReportSection {
  const items = WORDS.flatMap(({ policy, kind, cause, [tense]: state }): ReportItem[] => {
    const groups = (strained ?? []).filter((group) => group.policy === policy);
    if (groups.length === 0) return [];
    const names = groups.map(({ name }) => name);
    return [
      {
        code: 'soft-group-strained',
        facts: { policy, groups: groups.map(({ id, name }) => ({ id, name })) },
        text: `Members of the ${kind} ${groups.length === 1 ? 'group' : 'groups'} ${formatList(names, SHOWN)} ${state}. A drain does that only if ${cause}.`,
      },
    ];
  });
  return { key: 'soft-groups', title: 'Server groups', items };
}

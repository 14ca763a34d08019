/** Tells operators what the drains of a night do to the fullest hypervisor. */

import { formatList } from '../../../../common/format.ts';
import type { ReportItem, ReportSection } from '../../../../core/reports/report.ts';
import type { MemoryLoad } from '../../../openstack/fleet/memory-load.ts';
import { SHOWN } from './report-sections.ts';

/** Without a load after the drains, such as when no server moves, the section is empty. */
export function loadSection(
  before: MemoryLoad | undefined,
  after: MemoryLoad | undefined,
  tense: 'past' | 'planned',
): ReportSection {
  if (before === undefined || after === undefined) return { key: 'load', items: [] };
  const format = ({ fullest }: MemoryLoad): string => `${fullest.percent} % (${fullest.name})`;
  const change =
    before.fullest.percent === after.fullest.percent
      ? `is ${format(after)}, as it was just before the drains`
      : `was ${format(before)} before the drains, and is ${format(after)} now`;
  const items: ReportItem[] = [
    {
      code: 'fullest-hypervisor',
      facts: {
        hypervisorBefore: before.fullest.name,
        percentBefore: before.fullest.percent,
        hypervisorAfter: after.fullest.name,
        percentAfter: after.fullest.percent,
      },
      text:
        tense === 'past'
          ? `The highest use of physical memory ${change}.`
          : `The highest use of physical memory is ${format(before)}, and would be ${format(after)} after these drains.`,
    },
  ];
  return { key: 'load', title: 'Memory', items: [...items, ...overfillItems(before, after, tense)] };
}

/** Returns one item for the hypervisors that drains fill beyond their physical memory, or none. */
export function overfillItems(
  before: MemoryLoad,
  after: MemoryLoad,
  tense: 'past' | 'planned',
): ReportItem[] {
  const hypervisors = after.overfilled.filter((name) => !before.overfilled.includes(name));
  if (before.isOvercommitted || hypervisors.length === 0) return [];
  const excess = `exceed the physical memory of ${formatList(hypervisors, SHOWN)}`;
  const text =
    tense === 'past'
      ? `Servers now ${excess}.`
      : `Servers would ${excess}. A drain does that only if it has no other way.`;
  return [{ code: 'beyond-physical-memory', facts: { hypervisors }, text }];
}

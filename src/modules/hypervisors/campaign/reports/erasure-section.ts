/** The section of a plan's report that says which hypervisors are erased, and by which command. */

import { formatList } from '../../../../common/format.ts';
import { asTyped } from '../../../../common/text/shell-quote.ts';
import type { ReportSection } from '../../../../core/reports/report.ts';
import { LOOKED_FOR } from '../../names/data-finding.ts';
import { WORDS } from '../../names/work.ts';
import type { Reinstall } from '../../options/reinstall-option.ts';
import { fillCommand } from '../../options/site-command.ts';
import type { PlannedReboot } from '../../planner/reboot-plan.ts';

/** The key of the section. A report has it only if its run erases a hypervisor. */
export const ERASURES = 'reinstall';
const MAX_NAMES = 6;

export function erasureSections(
  order: readonly PlannedReboot[],
  { reinstall, acting }: { readonly reinstall?: Reinstall | undefined; readonly acting: boolean },
): ReportSection[] {
  const names = order.flatMap(({ name, reinstallSeconds }) => (reinstallSeconds ? name : []));
  if (reinstall === undefined || names.length === 0) return [];
  const { on, run } = fillCommand(reinstall, { machine: names[0] });
  const items = [
    `This run ${acting ? 'will' : 'would'} erase ${formatList(names, MAX_NAMES)}, once all servers have left, including stopped ones.`,
    `For ${names[0]}, it runs \`${asTyped(run)}\` on ${on}.`,
    `On each, Nightshift has looked for ${LOOKED_FOR}. It has found ${reinstall.keeps.length === 0 ? 'none' : `nothing but what reinstall.keeps lists: ${formatList(reinstall.keeps)}`}.`,
    `If ${reinstall.to} has a newer QEMU, guests that move there cannot be live-migrated back.`,
  ];
  return [{ key: ERASURES, title: 'Reinstallation', items: items.map((text) => ({ text })) }];
}

/** For the report on the night, whatever has become of these hypervisors. */
export function plannedErasuresSection(order: readonly PlannedReboot[]): ReportSection {
  const names = order.flatMap(({ name, reinstallSeconds }) => (reinstallSeconds ? name : []));
  const text = `The plan of this run is to ${WORDS.reinstallation.verb} ${formatList(names, MAX_NAMES)}.`;
  return { key: ERASURES, items: names.length === 0 ? [] : [{ text }] };
}

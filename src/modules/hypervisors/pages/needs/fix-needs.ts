/** The items under "Needs attention" for machines to which no campaign will bring a required fix. */

import { formatList } from '../../../../common/format.ts';
import type { OperatorNeed } from '../../../../core/console/needs.ts';
import { joinSentences } from '../../../../core/reports/text.ts';
import { countMachines } from '../../outlook/deadlines/deadline-outlook.ts';
import type { FixStatus } from '../../outlook/required-fixes/fix-evidence.ts';
import { fixPath, groupAlike, needingAction } from '../../outlook/required-fixes/fix-report.ts';

/** The hypervisors in `withOwnCard` are left out. */
export function fixNeeds(fixes: readonly FixStatus[], withOwnCard: ReadonlySet<string>): OperatorNeed[] {
  return fixes.flatMap((fix): OperatorNeed[] => {
    const needingOperator = needingAction(fix).filter(({ name }) => !withOwnCard.has(name));
    if (needingOperator.length === 0) return [];
    const machineNames = needingOperator.map(({ name }) => name);
    const lines = groupAlike(needingOperator).map(({ names, evidence, next: nextStep }) =>
      joinSentences([`${formatList(names, 3)}: ${evidence}`, nextStep]),
    );
    return [
      {
        tone: 'needs',
        headline: `No campaign will patch ${countMachines(needingOperator)} against ${fix.id}`,
        lines: lines.slice(0, 3),
        item: {
          subject: fix.id,
          text: `No campaign will patch ${formatList(machineNames, 3)}.`,
          actions: [{ label: 'To see why', command: `nightshift why ${fix.id}` }],
        },
        otherwise: 'The deadline of this fix will not be met.',
        command: `nightshift why ${fix.id}`,
        source: [fix.id, fixPath(fix.id)],
        forms: [],
      },
    ];
  });
}

/** Prints the answer of a command: sentences, next steps, tables and reports. */

import { stripControlChars } from '../../../common/text/strip-control-chars.ts';
import { nameRuns } from '../../actions/name-runs.ts';
import { renderReport } from '../../reports/render-text.ts';
import type { Report, ReportAction } from '../../reports/report.ts';
import { inZone, type Sheet } from '../../reports/sheet.ts';
import { withShortTimes } from '../../reports/short-times.ts';
import { summarized } from '../../reports/summarize.ts';
import { renderRows } from '../../reports/text-table.ts';
import type { CommandContext } from '../command-context.ts';

export async function show(
  { engine, terminal, view }: Pick<CommandContext, 'engine' | 'terminal' | 'view'>,
  ...parts: readonly (string | ReportAction | Sheet | Report)[]
): Promise<void> {
  const named = nameRuns(engine);
  for (const part of parts) {
    if (typeof part === 'string')
      terminal.print(stripControlChars(part.replaceAll(/\s*[\t\r\n]\s*/g, ' ')).trimEnd());
    else if ('label' in part) terminal.print(`${part.label}: ${(await named.inAction(part)).command}`);
    else if ('headline' in part)
      terminal.printData(await named.inReport(summarized(part)), (report) =>
        renderReport(withShortTimes(report, view), view),
      );
    else terminal.printData(part, (sheet) => renderRows(inZone(sheet, view.zone), view.width, view.colour));
  }
}

/** Prints the answer of a command: sentences, tables and reports, with the short names of runs in its commands. */

import { stripControlChars } from '../../../common/text/strip-control-chars.ts';
import { shortenCommands } from '../../actions/shorten-commands.ts';
import { renderReport } from '../../reports/render-text.ts';
import type { Report } from '../../reports/report.ts';
import { inZone, type Sheet } from '../../reports/sheet.ts';
import { withShortTimes } from '../../reports/short-times.ts';
import { renderRows } from '../../reports/text-table.ts';
import type { CommandContext } from '../command-context.ts';

export async function show(
  { engine, terminal, view }: Pick<CommandContext, 'engine' | 'terminal' | 'view'>,
  ...parts: readonly (string | Sheet | Report)[]
): Promise<void> {
  for (const part of await shortenCommands(engine, parts)) {
    if (typeof part === 'string')
      terminal.print(stripControlChars(part.replaceAll(/\s*[\t\r\n]\s*/g, ' ')).trimEnd());
    else if ('headline' in part)
      terminal.printData(part, (report) => renderReport(withShortTimes(report, view), view));
    else terminal.printData(part, (sheet) => renderRows(inZone(sheet, view.zone), view.width, view.colour));
  }
}

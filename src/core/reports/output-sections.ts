/** Quotes the last output of failed commands in a report or a mail. */
import { formatList } from '../../common/format.ts';
import { byName } from '../../common/names.ts';
import type { Report, ReportSection } from './report.ts';

export interface FailedCommand {
  /** The label of its step. */
  readonly step: string;
  readonly host?: string | undefined;
  readonly output: {
    readonly stdout: string;
    readonly stderr: string;
    readonly exit?: number | undefined;
    readonly status?: number;
  };
}

const KEY_PREFIX = 'output-';
const MAX_QUOTES = 3;
const MAX_NAMES = 5;
/** The error of a command that has ended quotes this much of its last line. */
const QUOTED_IN_ERROR = 200;

/** For a page that has the whole output already. */
export function withoutOutput(report: Report): Report {
  return { ...report, sections: report.sections?.filter(({ key }) => !key.startsWith(KEY_PREFIX)) };
}

/** Hosts with the same output share a section. Output that the error already quotes completely is left out. */
export function outputSections(commands: readonly FailedCommand[]): ReportSection[] {
  const quoted = commands.flatMap(({ output: { stdout, stderr, exit, status }, ...command }) => {
    const quote = [stdout, stderr].filter(Boolean).join('\n');
    const isShort = !quote.includes('\n') && quote.length <= QUOTED_IN_ERROR;
    // The error of an HTTP request has all that was kept of the response.
    const isInError = status !== undefined || (exit !== undefined && isShort);
    return quote === '' || isInError ? [] : [{ ...command, quote }];
  });
  const groups = [...Map.groupBy(quoted, ({ step, quote }) => `${step}\n${quote}`).values()];
  return groups.slice(0, MAX_QUOTES).map((group, index) => {
    const { step, quote } = group[0]!;
    const hosts = group.flatMap(({ host }) => host ?? []).toSorted(byName);
    const where = hosts.length === 0 ? '' : ` on ${formatList(hosts, MAX_NAMES)}`;
    return { key: `${KEY_PREFIX}${index + 1}`, title: `Last output of "${step}"${where}`, quote };
  });
}

/** What `nightshift why` shows about the findings of a server, an owner or a project: whether anything is due, and by when. */

import { formatCount, formatInstant } from '../../../common/format.ts';
import { plainName } from '../../../common/names.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import { type ReportItem, type StructuredReport, textItems } from '../../../core/reports/report.ts';
import { createSheet } from '../../../core/reports/sheet.ts';
import { describeVerdict } from '../../../core/reports/verdicts.ts';
import { findingStateAt, shownDue } from '../findings/finding-dates.ts';
import type { EvaluatedFinding } from '../findings/finding-history.ts';
import type { KnownServer, PatchExplanation } from './explain-owner.ts';
import { nameOfState } from './finding-counts.ts';

interface LocalNow {
  readonly now: Date;
  readonly zone: string;
}

type Noted = Pick<PatchExplanation, 'verdict' | 'why'> & { readonly remarks: readonly ReportItem[] };

const MAX_ROWS = 50;

export function serverReport(server: KnownServer, note: Noted, view: LocalNow): StructuredReport {
  const name = plainName(server.name || server.id);
  const open = server.findings.filter(({ standing }) => standing === 'open');
  const headline =
    open.length === 0
      ? `${name} has no open findings. ${describeVerdict(note)}`
      : `${name} is not patched. It has ${describeOpen(open, view)}`;
  return { headline, sections: detailsOf([server], note, view) };
}

/** `isHeld`: no notices are sent to the owner at present, and the note says why. */
export function ownerReport(
  {
    email,
    isHeld,
    servers,
  }: { readonly email: string; readonly isHeld: boolean; readonly servers: readonly KnownServer[] },
  note: Noted,
  view: LocalNow,
): StructuredReport {
  const open = servers.flatMap(({ findings }) => findings.filter(({ standing }) => standing === 'open'));
  const findings = `${email} has ${open.length === 0 ? 'no open findings.' : describeOpen(open, view)}`;
  return {
    headline: isHeld ? `${findings} ${asSentence(note.why)}` : findings,
    sections: detailsOf(servers, note, view),
  };
}

export function projectReport(
  name: string,
  servers: readonly KnownServer[],
  view: LocalNow,
): StructuredReport {
  const open = servers.flatMap(({ findings }) => findings.filter(({ standing }) => standing === 'open'));
  return {
    headline: `The servers of ${plainName(name)} have ${open.length === 0 ? 'no open findings.' : describeOpen(open, view)}`,
    sections: detailsOf(servers, { remarks: [] }, view),
  };
}

function describeOpen(open: readonly EvaluatedFinding[], { now, zone }: LocalNow): string {
  const [first] = open.flatMap((one) => (one.notNotified ? [] : shownDue(one, now))).toSorted();
  if (first === undefined)
    return `${formatCount(open.length, 'open finding')}. The owner has not been notified yet.`;
  const due = new Date(first);
  const which = open.length === 1 ? 'which' : 'of which the first';
  return `${formatCount(open.length, 'open finding')}, ${which} ${due < now ? 'was' : 'is'} due on ${formatInstant(due, zone)}.`;
}

/** The findings that are not resolved, the earliest deadline first. */
function detailsOf(servers: readonly KnownServer[], { remarks }: Pick<Noted, 'remarks'>, { now }: LocalNow) {
  const all = servers.flatMap(({ name, findings }) => findings.map((finding) => ({ name, finding })));
  const unresolved = all
    .filter(({ finding }) => finding.standing !== 'resolved')
    .toSorted((a, b) => shownDue(a.finding, now).localeCompare(shownDue(b.finding, now)));
  const rows = unresolved
    .slice(0, MAX_ROWS)
    .map(({ name, finding }) => [
      plainName(name),
      plainName(finding.id),
      finding.standing === 'exempt' ? 'exempt' : nameOfState(findingStateAt(finding, now), finding),
      finding.notNotified ? null : { at: shownDue(finding, now) },
    ]);
  const [hidden, resolved] = [unresolved.length - rows.length, all.length - unresolved.length];
  const omissions = [
    hidden > 0 && `${formatCount(hidden, 'more finding is', 'more findings are')} not shown.`,
    resolved > 0 && `${formatCount(resolved, 'earlier finding is', 'earlier findings are')} closed.`,
  ].filter((line) => line !== false);
  return [
    {
      key: 'findings',
      title: 'Findings',
      sheet: createSheet({ server: 'server', finding: 'finding', state: 'state', due: 'due' }, rows),
    },
    { key: 'notices', items: [...textItems(omissions), ...remarks] },
  ];
}

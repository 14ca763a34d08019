/** Answers `why` for a required fix, such as `why CVE-2026-1234`. */

import { toIso } from '../../../../common/time/instant.ts';
import { noteOf, withReport } from '../../../../core/actions/explain.ts';
import type { SubjectNote } from '../../../../core/engine/runs/records.ts';
import { withShortHeadline } from '../../../../core/reports/short-headline.ts';
import { adviceSections } from '../../outlook/advice/deadline-advice.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';
import { groupObstructed, namesIn, nameWithState, type Obstructed } from '../../outlook/fleet/obstructed.ts';
import { isMet } from '../../outlook/required-fixes/fix-evidence.ts';
import { describeFix, fixPath } from '../../outlook/required-fixes/fix-report.ts';

export function whyFix(words: string, view: FleetView, consoleUrl = ''): SubjectNote | undefined {
  const { now, zone } = view;
  const typed = words
    .trim()
    .replace(/^vulnerability\s+/, '')
    .toLowerCase();
  const fix = view.fixes.find(({ id }) => id.toLowerCase() === typed);
  if (fix === undefined) return undefined;
  const { headline, sections } = describeFix(fix, { now, zone });
  const checkTimes = fix.hosts.flatMap(({ checkedAt }) => checkedAt ?? []);
  const lastCheckedAt = toIso(checkTimes.length === 0 ? now : Math.max(...checkTimes));
  const note = { subject: `vulnerability ${fix.id}`, verdict: isMet(fix) ? 'done' : 'open', why: headline };
  const unpatchedNames = new Set(fix.unpatched.map(({ name }) => name));
  const obstructed = groupObstructed(view.hypervisors.filter(({ name }) => unpatchedNames.has(name)));
  const whereToDownload = `The console has the evidence for each hypervisor, and a link to download it, at ${consoleUrl}${fixPath(fix.id)}`;
  const report = {
    headline,
    sections: [
      { key: 'forecast', text: describeObstructed(obstructed) },
      ...sections,
      ...adviceSections(fix.dueMachines, view),
      { key: 'download', text: whereToDownload },
    ],
  };
  return withReport(
    noteOf({ run: view.forecast?.run ?? '', at: lastCheckedAt }, note),
    withShortHeadline(report),
    zone,
  );
}

/** Names the unpatched hypervisors that have an obstacle, grouped by their state. Empty if there are none. */
function describeObstructed(obstructed: readonly Obstructed[]): string {
  if (obstructed.length === 0) return '';
  const states = Array.from(Map.groupBy(obstructed, ({ label }) => label).values(), (alike) =>
    nameWithState({ ...alike[0]!, names: namesIn(alike) }),
  );
  return `${states.join('. ')}. To see what to do: nightshift status`;
}

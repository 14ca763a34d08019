/** Answers `why` for a required fix, such as `why CVE-2026-1234`. */

import { type Explain, noteOf, withReport } from '../../../core/actions/explain.ts';
import { joinSentences } from '../../../core/reports/text.ts';
import { isMet } from '../state/fixes/fix-evidence.ts';
import { describeFix, fixPath } from '../state/fixes/fix-report.ts';
import { readFixes } from '../state/fixes/read-fixes.ts';
import { groupObstructed, namesIn, nameWithState, type Obstructed } from '../state/obstructed.ts';
import { listHypervisors } from './hypervisors.ts';

export const whyFix: Explain = async (engine, words, { now, config: { timezone: zone, http } }) => {
  const typed = words
    .trim()
    .replace(/^vulnerability\s+/, '')
    .toLowerCase();
  const fix = (await readFixes(engine.control, now)).find(({ id }) => id.toLowerCase() === typed);
  if (fix === undefined) return undefined;
  const { headline, sections } = describeFix(fix, { now, zone });
  const at =
    fix.hosts
      .flatMap(({ checkedAt }) => checkedAt ?? [])
      .toSorted()
      .at(-1) ?? now.toISOString();
  const note = { subject: `vulnerability ${fix.id}`, verdict: isMet(fix) ? 'done' : 'open', why: headline };
  const forecast = isMet(fix) ? undefined : fix.watch?.forecast;
  const open = new Set(fix.open.map(({ name }) => name));
  const obstructed = groupObstructed(
    (await listHypervisors(engine, now)).filter(({ name }) => open.has(name)),
  );
  const outlook = joinSentences([forecast ?? '', describeOpen(obstructed)]);
  const evidence = `The console has the evidence for each hypervisor, and a link to download it, at ${http?.publicUrl ?? ''}${fixPath(fix.id)}`;
  const report = {
    headline,
    sections: [{ key: 'forecast', text: outlook }, ...sections, { key: 'download', text: evidence }],
  };
  return withReport(noteOf({ run: fix.watch?.run ?? '', at }, note), report, zone);
};

/** Names the unprotected hypervisors that campaigns cannot take. Empty if there are none. */
function describeOpen(obstructed: readonly Obstructed[]): string {
  if (obstructed.length === 0) return '';
  const states = Array.from(Map.groupBy(obstructed, ({ label }) => label).values(), (alike) =>
    nameWithState({ ...alike[0]!, names: namesIn(alike) }),
  );
  return `${states.join('. ')}. To see what to do: nightshift status`;
}

/** Answers `why patching`, which is about the standing rule for security updates, `patchWithin`. */

import { toIso } from '../../../../common/time/instant.ts';
import { noteOf, withReport } from '../../../../core/actions/explain.ts';
import type { SubjectNote } from '../../../../core/engine/runs/records.ts';
import { addSections } from '../../../../core/reports/report.ts';
import { withShortHeadline } from '../../../../core/reports/short-headline.ts';
import { adviceSections } from '../../outlook/advice/deadline-advice.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';
import { describeRule, RULE_PATH } from '../../outlook/standing-rule/rule-report.ts';

export function whyRule(words: string, view: FleetView, consoleUrl = ''): SubjectNote | undefined {
  const { rule, hypervisors, forecast, now, zone } = view;
  if (rule === undefined || !['patching', 'patchwithin'].includes(words.trim().toLowerCase()))
    return undefined;
  const report = addSections(describeRule(rule, view), ...adviceSections(rule.dueMachines, view), {
    key: 'download',
    text: `The console has the evidence for any period at ${consoleUrl}${RULE_PATH}`,
  });
  const isDone = rule.machines.length > 0 && rule.machines.every(({ state }) => state === 'up-to-date');
  const source = { run: forecast?.run ?? '', at: toIso(hypervisors[0]?.seenAt ?? now) };
  const note = { subject: 'rule patching', verdict: isDone ? 'done' : 'open', why: report.headline };
  return withReport(noteOf(source, note), withShortHeadline(report), zone);
}

/** Says how often each event has occurred and each check was put to the test, so that a zero is noticed. */
import { sum } from '../../../src/common/totals.ts';
import { PROMISES } from './checker/index.ts';
import { RESCUES } from './checker/it-finishes.ts';
import { EVENT_NAMES } from './events/index.ts';
import type { Outcome } from './play.ts';
import { MEETINGS } from './story.ts';

export function summarize(outcomes: readonly Outcome[]): string[] {
  const occurrences = outcomes.flatMap((outcome) => outcome.occurrences);
  const names = new Set([...EVENT_NAMES, ...MEETINGS, ...occurrences.toSorted()]);
  const lines = ['How often each event has occurred:'];
  for (const name of names) lines.push(row(occurrences.filter((what) => what === name).length, name));

  const months = sum(outcomes.map(({ days }) => days)) / 30;
  const rescues = occurrences.filter((what) => RESCUES.includes(what)).length;
  lines.push(
    '',
    `Operators typed ${(rescues / months).toFixed(1)} commands a month to get work going again.`,
  );

  lines.push('', 'On how many sites each promise was put to the test:');
  for (const [index, { title, checks }] of PROMISES.entries()) {
    lines.push(`  ${index + 1}. ${title}`);
    for (const check of Object.keys(checks)) {
      const broken = outcomes.filter(({ breaches }) => breaches.some((one) => one.check === check)).length;
      const tested = outcomes.filter(({ cases }) => check in cases).length;
      lines.push(row(tested, broken > 0 ? `${check}: BROKEN on ${broken}` : check));
    }
  }
  return lines;
}

function row(count: number, text: string): string {
  return `${(count === 0 ? 'NEVER' : String(count)).padStart(9)}  ${text}`;
}

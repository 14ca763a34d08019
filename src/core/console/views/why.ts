import { asSentence } from '../../../common/text/sentence.ts';
import { answerWhy } from '../../actions/queries.ts';
import type { SubjectNote } from '../../engine/runs/runs.ts';
import { Problem } from '../../http/problem.ts';
import type { StructuredReport } from '../../reports/report.ts';
import { badge, capitalised, card, heading, link, shortened, verdictBadge } from '../parts/blocks.ts';
import { eventList } from '../parts/events.ts';
import { type Html, html } from '../parts/html.ts';
import { pathTo } from '../parts/links.ts';
import { reportDetails } from '../parts/report.ts';
import { richText } from '../parts/report-lines.ts';
import { when } from '../parts/times.ts';
import type { PageHandler, Visit } from '../visit.ts';
import { HOST_NOUN, hostPage } from './host.ts';

export const whyPage: PageHandler = async (visit) => {
  const { engine, modules } = visit;
  const { subject = '' } = visit.query;
  const [, noun, name = ''] = /^(\S+) (.+)$/.exec(subject) ?? [];
  const [, view = {}] =
    modules.flatMap(({ subjects = {} }) => Object.entries(subjects)).find(([word]) => word === noun) ?? [];
  const redirect = view.pageOf?.(visit, name);
  if (redirect !== undefined) return { redirect };
  const known = await answerWhy(engine, subject, visit);
  if (noun === HOST_NOUN) return hostPage(visit, name, known && (await noteCard(visit, known, known.report)));
  if (known === undefined) throw new Problem('not-found', `No run has recorded anything about "${subject}"`);
  const events = (known.history ?? []).map(({ at, text }) => ({ at, text, tone: 'fine' as const }));
  const title = capitalised(known.note.subject);
  return {
    title,
    isStatic: view.isStatic,
    body: [
      heading(title, { aside: await view.buttons?.(visit, name), trail: view.trail }),
      await noteCard(visit, known, known.report),
      events.length > 0 && card('History', eventList(visit, events)),
      view.details?.(name),
    ],
  };
};

/** `report` takes the place of the note's table and lines. */
export async function noteCard(
  visit: Visit,
  { note, run, at }: SubjectNote,
  report?: StructuredReport,
): Promise<Html> {
  const { verdict, why, until, evidence } = note;
  const content = [
    html`<p class="body">${badge(verdictBadge(verdict))} ${richText(asSentence(why))}${until && ` This applies until ${when(until, visit)}.`}</p>`,
    reportDetails(visit, report ?? note),
    evidence && html`<p class="body lines">${shortened(evidence, 8000)}</p>`,
  ];
  const isKept = (await visit.engine.runs.state(run)) !== undefined;
  return card(
    'Status',
    content,
    isKept ? link(pathTo('runs', run), when(at, visit)) : html`<small>${when(at, visit)}</small>`,
  );
}

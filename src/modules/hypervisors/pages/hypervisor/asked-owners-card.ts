/** The card of the owners whom a hypervisor's run has asked for permission to shut down their servers. */

import { byName } from '../../../../common/names.ts';
import { confirmButton, whoMay } from '../../../../core/console/parts/actions.ts';
import { buttons, captioned, card } from '../../../../core/console/parts/blocks.ts';
import { type HtmlContent, html } from '../../../../core/console/parts/html.ts';
import { sheetTable } from '../../../../core/console/parts/report.ts';
import { when } from '../../../../core/console/parts/times.ts';
import type { Visit } from '../../../../core/console/visit.ts';
import type { SubjectNote } from '../../../../core/engine/runs/records.ts';
import { OWNER_QUESTIONS } from '../../../openstack/owners/tables.ts';
import { restartQuestionKey } from '../../actions/restart-questions.ts';
import type { StoredServer } from '../../tables/servers.ts';
import { serverLink } from '../links.ts';

/** Returns undefined if the run has asked nobody. The note in `explanation` has the answers that the run has seen. */
export async function askedOwnersCard(
  visit: Visit,
  run: string,
  {
    servers,
    explanation,
  }: { readonly servers: readonly StoredServer[]; readonly explanation: SubjectNote | undefined },
): Promise<HtmlContent> {
  const questions = [...(await visit.control.rows(OWNER_QUESTIONS))]
    .map(([serverId, question]) => ({ ...question, serverId }))
    .filter((question) => question.run === run);
  if (questions.length === 0) return undefined;
  const askedServers = questions
    .map(({ serverId: id }) => ({ id, name: servers.find((server) => server.id === id)?.name || id }))
    .toSorted((a, b) => byName(a.name, b.name));
  const answers = await Promise.all(askedServers.map((server) => answerOrButton(visit, run, server)));
  const firstDeadline = Math.min(...questions.map(({ deadline }) => deadline));
  const seenAnswers = explanation?.run === run && explanation.note.sheet;
  return card(
    captioned('Owners asked to allow a shutdown', `Answers are due by ${when(firstDeadline, visit)}.`),
    [
      seenAnswers && sheetTable(visit, seenAnswers, 'owners'),
      html`<div class="body">${buttons(answers, whoMay(visit, { run }))}</div>`,
    ],
  );
}

/** Shows the answer that an operator has recorded for the owner, or else the button to record one. */
async function answerOrButton(
  visit: Visit,
  run: string,
  server: Pick<StoredServer, 'id' | 'name'>,
): Promise<HtmlContent> {
  const recorded = await visit.control.answerTo(run, restartQuestionKey(server.id));
  if (recorded)
    return html`<p>${recorded.by} recorded the answer "${recorded.answer}" for ${serverLink(server)}.</p>`;
  return confirmButton(visit, {
    form: 'consent',
    label: `Record an answer for ${server.name}`,
    subject: { run, server: server.id },
  });
}

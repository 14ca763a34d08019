/** Ends a wait for consent if the mail relay has kept the question from every owner. */

import type { ObstacleCode } from '../../../names/obstacle.ts';
import { asReason, type Reason } from '../../../names/reason.ts';
import { readUnsentQuestions } from '../../../notices/consent/steps/read-unsent-questions.ts';
import { describeUnsentQuestion } from '../../../obstacles/kinds/planned-obstacles.ts';
import type { Wait, WaitScope } from '../wait-terms.ts';
import type { AwaitedServer } from './read-consent-statuses.ts';

/** An answer counts only for its own wait, so a wait goes on once any owner knows of it. */
export async function whyNobodyWasAsked(
  { asking }: Pick<Wait, 'asking'>,
  scope: Pick<WaitScope, 'table' | 'now'>,
  servers: readonly AwaitedServer[],
): Promise<Reason<ObstacleCode> | undefined> {
  if (asking === undefined || asking.otherwise === 'wait') return undefined;
  if (servers.some(({ notice }) => notice?.delivery.kind === 'delivered')) return undefined;
  const questions = await readUnsentQuestions(scope);
  const unsent = servers.map(({ server, notice }) => notice && questions[server.id]).find(Boolean);
  return unsent && asReason('question-not-sent', describeUnsentQuestion(unsent.reply));
}

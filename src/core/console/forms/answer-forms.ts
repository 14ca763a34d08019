/** The form that answers a question of a run. The first answer counts; later people learn whose it was. */

import { formatList } from '../../../common/format.ts';
import { quoteReason } from '../../../common/text/no-reason.ts';
import { describeValue, type ValueSpec } from '../../../common/value-spec.ts';
import { APPROVE_RUN } from '../../actions/approve.ts';
import { findHazards, remainingHosts } from '../../actions/continue-hazards.ts';
import { questionsOf } from '../../actions/describe-runs.ts';
import { RefusedError } from '../../engine/errors.ts';
import type { Answered } from '../../engine/runs/records.ts';
import { findRunDetails } from '../../http/find-run.ts';
import { type FormField, WHY_FIELD } from '../parts/fields.ts';
import type { FormOutcome } from '../parts/frame.ts';
import { reportDetails } from '../parts/report.ts';
import { describeOrigin, openQuestions, runTitle } from '../parts/run-labels.ts';
import type { Visit } from '../visit.ts';
import { type ConsoleForms, confirmHazards, nothingChanged, perform, subjectOf } from './form.ts';
import { CONFIRMED_WIDTH } from './start-form.ts';

export const ANSWER_FORMS: ConsoleForms = {
  answer: {
    scope: 'run',
    async open(visit) {
      const run = await findRunDetails(visit, subjectOf(visit, 'run'));
      const { key = questionsOf(run)[0] ?? '' } = visit.query;
      const answer = visit.query.answer === 'yes' ? 'yes' : 'no';
      const asked = openQuestions(run).find((one) => (one.key ?? key) === key);
      if (asked === undefined) {
        const first = await visit.control.answerTo(run.id, key);
        return first
          ? alreadyAnswered(first)
          : nothingChanged('The run is not waiting for this answer at the moment.');
      }
      if (answer === 'yes' && asked.notBy?.toLowerCase() === visit.by.toLowerCase())
        return nothingChanged('You started this run, so somebody else has to answer yes.');
      const hazards = answer === 'yes' ? await findHazards(visit.engine, run) : [];
      const about = asked.about ?? [];
      const hosts = await remainingHosts(visit.engine, run);
      const areNamed = hosts.every((name) => about.includes(name));
      return {
        title: asked.headline ?? asked.question,
        explanation: reportDetails(visit, { sections: [{ key: 'details', items: asked.details ?? [] }] }),
        facts: [
          ...about,
          describeOrigin(run, visit.overview.open.values(), CONFIRMED_WIDTH),
          ...(areNamed ? [] : [`The run has yet to finish ${formatList(hosts)}.`]),
          ...hazards,
        ],
        details: `The run "${runTitle(visit.engine, run)}" is asking this question. Only the first answer counts, and it cannot be changed.`,
        fields: answer === 'yes' && asked.value ? [valueField(asked.value), WHY_FIELD] : [WHY_FIELD],
        ...confirmHazards(run, hazards, `Answer ${answer}`),
        submit: ({ value, why }) =>
          giveAnswer(visit, run.id, key, { answer, value, why, force: hazards.length > 0 }),
      };
    },
  },
};

export async function giveAnswer(
  visit: Visit,
  id: string,
  key: string,
  given: Readonly<Record<string, string | boolean | undefined>>,
): Promise<FormOutcome> {
  const first = await perform(visit, APPROVE_RUN, {
    params: { id },
    body: { key, ...given },
  }).catch(async (error: unknown) => {
    // Somebody else's answer may have ended the run a moment ago.
    const hasContinued = error instanceof RefusedError && (await visit.engine.runs.state(id)) !== 'waiting';
    return (hasContinued && (await visit.control.answerTo(id, key))) || Promise.reject(error);
  });
  return first.by === visit.by && first.answer === given.answer
    ? { text: `You answered ${first.answer}.` }
    : alreadyAnswered(first);
}

function alreadyAnswered({ by, answer, why }: Answered): FormOutcome {
  return {
    tone: 'needs',
    text: `${quoteReason(`${by} has already answered ${answer}`, why)}. The first answer counts, so yours changed nothing.`,
  };
}

function valueField(spec: ValueSpec): FormField {
  const choices = spec.type === 'boolean' ? ['true', 'false'] : spec.values;
  return {
    name: 'value',
    label: 'Value',
    help: `Must be ${describeValue(spec)}.`,
    initial: spec.default?.toString(),
    required: true,
    ...(choices && { select: ['', ...choices].map((choice) => [choice, choice] as const) }),
  };
}

/** The console's form with which an operator gives the answer of an owner, who has phoned or written a ticket. */

import { formatInstant, nameZone } from '../../../../common/format.ts';
import { compareText } from '../../../../common/text/compare-text.ts';
import { recipientsOf } from '../../../../core/channels/notification-routing.ts';
import {
  type ConsoleForms,
  nothingChanged,
  refuseUnused,
  subjectOf,
} from '../../../../core/console/forms/form.ts';
import { confirmButton, mayChange } from '../../../../core/console/parts/actions.ts';
import type { FormField } from '../../../../core/console/parts/fields.ts';
import type { HtmlContent } from '../../../../core/console/parts/html.ts';
import type { Visit } from '../../../../core/console/visit.ts';
import { faulty } from '../../../../core/http/problem.ts';
import { recheckOwners } from '../../clients/recheck-owners.ts';
import { withoutFormerServers } from '../former-owners.ts';
import type { MailQuestion } from '../linked-mail.ts';
import { formatReply } from '../replies.ts';
import type { QuestionMail, ReplySlot } from '../reply-form.ts';
import { LINK_EXPIRIES, LINKED_MAILS } from '../tables.ts';
import { readOpenSlots, submitReply } from './reply-page.ts';

interface OpenQuestion {
  readonly mail: QuestionMail;
  readonly slot: ReplySlot;
}

const NOT_MINE = ['not-mine', 'It is not their server', 'They are not asked about it again.'] as const;

const TOPICS: Readonly<Record<MailQuestion['topic'], { about: string; answers: FormField['radios'] }>> = {
  reboot: {
    about: 'the restart',
    answers: [
      ['may-stop', 'It may be restarted', 'At its present date, or not before the time below.'],
      ['more-time', 'It must keep running', 'Until the end of the day below.'],
      NOT_MINE,
    ],
  },
  patch: {
    about: 'the patches',
    answers: [
      ['fixed', 'They have fixed it', 'The next report of the server has to confirm this.'],
      ['more-time', 'They need more time', 'Until the end of the day below. This still has to be accepted.'],
      ['may-stop', 'It may be stopped', 'Now, or from the time below.'],
      NOT_MINE,
    ],
  },
};

/** One button for each question about the server that is still open. */
export async function answerButtons(visit: Visit, server: string): Promise<HtmlContent[]> {
  if (!mayChange(visit)) return [];
  return (await findOpenQuestions(visit, server)).map(({ mail: { question } }) =>
    confirmButton(visit, {
      form: 'answer-for-owner',
      subject: { server, topic: question.topic },
      label: `Answer for the owner about ${TOPICS[question.topic].about}`,
    }),
  );
}

/** For each topic, the latest mail about the server, if its link can still be used. */
async function findOpenQuestions(visit: Visit, server: string): Promise<OpenQuestion[]> {
  const { control, engine, now, zone, config } = visit;
  const expiries = await control.rows(LINK_EXPIRIES);
  const mails = [...(await control.rows(LINKED_MAILS))]
    .flatMap(([id, { question, ...mail }]) =>
      question?.servers.some((asked) => asked.id === server) ? [{ ...mail, id, question }] : [],
    )
    .filter(({ id }) => (expiries.get(id) ?? 0) > now.getTime())
    .toSorted((a, b) => compareText(a.at, b.at));
  const latest = new Map(mails.map((mail) => [mail.question.topic, mail]));
  const questions = await Promise.all(
    [...latest.values()].map(async (sent) => {
      const mail = await withoutFormerServers(control, sent);
      if (mail === undefined) return [];
      const slots = await readOpenSlots(engine, mail, { now, zone, config });
      return slots.filter((slot) => slot.server.id === server).map((slot) => ({ mail, slot }));
    }),
  );
  return questions.flat();
}

export default {
  'answer-for-owner': {
    async open(visit) {
      const { engine, config, now, zone } = visit;
      const id = subjectOf(visit, 'server');
      await recheckOwners(engine, [{ id }]);
      const questions = await findOpenQuestions(visit, id);
      const open = questions.find(({ mail }) => mail.question.topic === visit.query.topic);
      if (open === undefined) return nothingChanged('No answer about this server is awaited.');
      const { mail, slot } = open;
      const { about, answers } = TOPICS[mail.question.topic];
      return {
        title: `Answer for the owner about ${about} of ${slot.server.name}?`,
        facts: [
          `${mail.to} was asked on ${formatInstant(new Date(mail.at), zone)}: ${mail.subject}`,
          ...(slot.reply ? [`This replaces the answer "${formatReply(slot.reply, zone)}".`] : []),
        ],
        details: 'It counts like an answer through the link in that mail. The activity records your name.',
        fields: [
          { name: 'answer', label: 'Answer', radios: answers },
          {
            name: 'time',
            label: 'Day or time',
            help: `Such as \`2027-07-15\` or \`2027-07-15 22:00\`, in ${nameZone({ zone })}.`,
          },
          { name: 'comment', label: 'Comment', help: 'Optional, such as the number of a ticket.' },
        ],
        button: 'Save the answer',
        async submit({ answer = '', time = '', comment = '' }) {
          if (time !== '' && (answer === 'fixed' || answer === 'not-mine'))
            refuseUnused('time', 'This answer has no day or time. Please leave this field empty.');
          const form = { servers: [slot.id], answer, until: time, from: time, comment };
          const { fault } = await visit.ask(() =>
            submitReply(engine, mail, form, {
              now,
              zone,
              config,
              operators: recipientsOf(config, { event: 'report', job: mail.question.job ?? '' }),
              consoleUrl: config.http.publicUrl,
              operator: visit,
            }),
          );
          if (fault !== undefined) throw faulty([{ path: 'answer', message: fault }]);
          return { text: `The answer about ${slot.server.name} was saved.` };
        },
      };
    },
  },
} satisfies ConsoleForms;

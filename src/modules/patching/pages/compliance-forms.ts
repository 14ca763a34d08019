/** Forms about patch notices: exemptions, replies of owners, undeliverable addresses, and erasing a person. */

import { formatInstant, formatList } from '../../../common/format.ts';
import { NO_REASON, quoteReason } from '../../../common/text/no-reason.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import { describeEndangered } from '../../../core/actions/endangered.ts';
import { actionFields } from '../../../core/console/forms/action-fields.ts';
import {
  type ConsoleForms,
  type FormConfirmation,
  nothingChanged,
  perform,
  subjectOf,
} from '../../../core/console/forms/form.ts';
import type { FormValues } from '../../../core/console/parts/form-values.ts';
import type { Visit } from '../../../core/console/visit.ts';
import { faulty } from '../../../core/http/problem.ts';
import { CLEAR_ADDRESS } from '../actions/addresses.ts';
import {
  EXEMPT,
  formatSubject,
  listNamedExemptions,
  listNamedServers,
  UNEXEMPT,
} from '../actions/exemptions.ts';
import { listFindings } from '../actions/findings.ts';
import { ERASE_PERSON, EXPORT_PERSON } from '../actions/person.ts';
import {
  ACCEPT_REPLY,
  DECLINE_REPLY,
  listReplies,
  oncePerAnswer,
  type ShownReply,
} from '../actions/replies.ts';
import { idInField } from '../policy/exempting.ts';

const EXEMPTION_FIELDS = actionFields(EXEMPT, {
  server: { label: 'Server', help: 'Enter its ID, or its name if it has findings.' },
  project: { label: 'Project', help: 'Enter its ID, or its name if it has findings.' },
  image: { label: 'Image ID' },
  cve: {
    label: 'Finding',
    help: 'Enter a CVE, security-updates, reboot-required or not-reporting. Fill in at least one of these four fields. A finding is exempt only if it matches all of them.',
  },
  until: { initial: '2w' },
});

const forms: ConsoleForms = {
  exempt: {
    async open(visit) {
      const { server, cve } = visit.query;
      if (server === undefined) return exemption(visit);
      const { findings } = await listFindings({ search: server, limit: Number.MAX_SAFE_INTEGER }, visit);
      const covered = findings.filter((one) => one.server.id === server && one.id === (cve ?? one.id));
      const [finding] = covered;
      if (finding === undefined)
        return nothingChanged(cve ? 'This finding is no longer open.' : 'This server has no open findings.');
      const ids = covered.map(({ id }) => id);
      const exploited = covered.filter((one) => one.exploited).map(({ id }) => id);
      const facts = [
        `${formatList(ids, 5)} on ${finding.server.name}, project ${finding.project.name}`,
        ...(cve === undefined ? ['Later findings on this server will be exempt too.'] : []),
        ...(exploited.length > 0 ? [`Attackers are known to exploit ${formatList(exploited, 5)}.`] : []),
        ...(finding.exposure === 'exposed' ? ['The server can be reached from the Internet.'] : []),
      ];
      return { ...exemption(visit, { server, cve }), facts };
    },
  },
  unexempt: {
    async open(visit) {
      const key = subjectOf(visit, 'key');
      const found = (await listNamedExemptions(visit.control, visit.now)).filter((one) => one.key === key);
      if (found.length === 0) return nothingChanged('This exemption has already ended.');
      const approvals = found.map(({ approvedBy, until, reason }) =>
        quoteReason(`Approved by ${approvedBy} until ${formatInstant(new Date(until), visit.zone)}`, reason),
      );
      return {
        title: found.length === 1 ? 'End this exemption?' : `End these ${found.length} exemptions?`,
        facts: [formatSubject(found[0]!), ...approvals],
        details: 'Owners will be notified about these findings again.',
        fields: actionFields(UNEXEMPT),
        button: 'End the exemption',
        async submit({ why }) {
          await perform(visit, UNEXEMPT, { params: { key }, body: { why } });
          return { text: 'The exemption has ended.' };
        },
      };
    },
  },
  reply: {
    async open(visit) {
      const id = subjectOf(visit, 'id');
      const replies = await listReplies(visit);
      const reply = oncePerAnswer(replies).find((one) => one.id === id);
      if (reply === undefined) return nothingChanged('This reply no longer exists.');
      if (reply.hasEnded) return nothingChanged('The findings of this request are gone.');
      if (reply.decision)
        return nothingChanged(`${reply.decision.by} has already ${reply.decision.verdict} this reply.`);
      const accepts = visit.query.verdict === 'accept';
      const until = Object.fromEntries(
        replies
          .filter((one) => one.id === id || one.group?.id === id)
          .map(({ server, time = '' }) => [server.id, Date.parse(time)]),
      );
      const risk =
        accepts && isException(reply)
          ? await describeEndangered({ kind: 'exception', until }, visit)
          : undefined;
      const job = reply.topic === 'reboot' ? 'reboot campaign' : 'run of patch-compliance';
      return {
        title: `${accepts ? 'Accept' : 'Decline'} the reply of ${reply.from}?`,
        facts: [
          `${reply.group?.names ?? reply.server.name}: ${reply.summary}`,
          ...(reply.comment ? [`Comment: ${reply.comment}`] : []),
          ...(risk === undefined ? [] : [risk]),
        ],
        details: accepts ? describeAccepted(reply) : describeDeclined(reply),
        fields: accepts ? actionFields(ACCEPT_REPLY) : actionFields(DECLINE_REPLY),
        button: accepts ? 'Accept the reply' : 'Decline the reply',
        async submit({ why }) {
          if (accepts) await perform(visit, ACCEPT_REPLY, { params: { id }, body: { why } });
          else await perform(visit, DECLINE_REPLY, { params: { id }, body: { why: why ?? NO_REASON } });
          return {
            text: `You ${accepts ? 'accepted' : 'declined'} the reply. The next ${job} will tell the owner.`,
          };
        },
      };
    },
  },
  'clear-address': {
    open(visit) {
      const address = subjectOf(visit, 'address');
      return {
        title: `Send mail to ${address} again?`,
        details: 'Past bounces will be ignored. A new bounce will block the address again.',
        fields: actionFields(CLEAR_ADDRESS),
        button: 'Resume mail',
        async submit({ why = NO_REASON }) {
          await perform(visit, CLEAR_ADDRESS, { params: { address }, body: { why } });
          return { text: `${address} will get mail again.` };
        },
      };
    },
  },
  erase: {
    async open(visit) {
      const params = { address: subjectOf(visit, 'address') };
      const { tables } = await perform(visit, EXPORT_PERSON, { params });
      return {
        title: `Erase the personal data of ${params.address}?`,
        facts: Object.entries(tables).map(
          ([table, rows]) => `Records in ${table}: ${Object.keys(rows).length}`,
        ),
        details:
          'Runs, logs and mails keep the address until their retention ends. If the person still owns servers, Nightshift will create new records.',
        fields: actionFields(ERASE_PERSON),
        typeToConfirm: params.address,
        button: 'Erase personal data',
        async submit({ why = NO_REASON }) {
          await perform(visit, ERASE_PERSON, { params, body: { why } });
          return { text: `The personal data of ${params.address} was erased.`, next: '/compliance/owners' };
        },
      };
    },
  },
};

export default forms;

/** The owner has answered the notice of a restart with "It must keep running". */
function isException({ topic, answer }: ShownReply): boolean {
  return topic === 'reboot' && answer === 'more-time';
}

function describeAccepted(reply: ShownReply): string {
  if (isException(reply))
    return 'The server will not be restarted before that time, so the reboot of its hypervisor has to wait.';
  if (reply.answer === 'fixed')
    return 'The disputed findings will be exempt, because the check is taken to be wrong.';
  return reply.answer === 'more-time'
    ? 'The findings in the notice will be exempt until that date.'
    : 'This records that you will stop the server. Nightshift will not stop it for you.';
}

function describeDeclined(reply: ShownReply): string {
  return isException(reply)
    ? 'The owner will get your reason, with a new date for the restart.'
    : 'The owner will be notified about this server again.';
}

/** Replaces names with IDs. Throws if a field names nothing that is known. */
async function resolveNames({ control }: Visit, entered: FormValues): Promise<FormValues> {
  const known = await listNamedServers(control);
  const fields = (['server', 'project'] as const).flatMap((path) => {
    const word = entered[path]?.trim();
    return word ? { path, ...idInField(path, word, known) } : [];
  });
  const faults = fields.flatMap((field) =>
    'fault' in field ? { path: field.path, message: field.fault } : [],
  );
  if (faults.length > 0) throw faulty(faults);
  return {
    ...entered,
    ...Object.fromEntries(fields.flatMap((field) => ('id' in field ? [[field.path, field.id]] : []))),
  };
}

/** Without a `finding`, the form asks what to exempt. */
function exemption(visit: Visit, finding?: FormValues): FormConfirmation {
  return {
    title: 'Add an exemption?',
    details:
      'Owners will not be notified about the matching findings until the exemption ends. You will be recorded as the approver.',
    fields: EXEMPTION_FIELDS.filter(
      ({ name }) => finding === undefined || name === 'until' || name === 'reason',
    ),
    button: 'Add the exemption',
    async submit({ until, reason = NO_REASON, ...entered }) {
      const { server, cve, project, image } = finding ?? (await resolveNames(visit, entered));
      const { note } = await perform(visit, EXEMPT, { body: { server, cve, project, image, until, reason } });
      const text = 'The exemption was added.';
      return note === undefined ? { text } : { tone: 'needs', text: `${text} ${asSentence(note)}` };
    },
  };
}

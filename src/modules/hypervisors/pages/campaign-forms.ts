/** Forms of a reboot campaign: stopping it, and recording the answer of a server's owner. */

import { formatList } from '../../../common/format.ts';
import { byName } from '../../../common/names.ts';
import { giveAnswer } from '../../../core/console/forms/answer-forms.ts';
import {
  type ConsoleForms,
  nothingChanged,
  perform,
  refuseUnused,
  subjectOf,
} from '../../../core/console/forms/form.ts';
import { runForm, stopRun } from '../../../core/console/forms/run-forms.ts';
import { findPreview, START_FORM } from '../../../core/console/forms/start-form.ts';
import { type FormField, WHY_FIELD } from '../../../core/console/parts/fields.ts';
import { pathTo, withQuery } from '../../../core/console/parts/links.ts';
import type { Report } from '../../../core/reports/report.ts';
import { formatText } from '../../../core/reports/text.ts';
import { OWNER_QUESTIONS } from '../../openstack/owners/tables.ts';
import { STOP_CAMPAIGN } from '../actions/campaigns.ts';
import { GO_BACK_FROM_KERNEL } from '../actions/go-back.ts';
import { restartQuestionKey } from '../actions/restart-questions.ts';
import { findServers } from '../actions/servers.ts';
import { CAMPAIGN_JOB } from '../names/jobs.ts';

const WHEN_FIELD: FormField = {
  name: 'when',
  label: 'When to stop',
  initial: 'after',
  radios: [
    [
      'after',
      'After the current hypervisor',
      'Nightshift will finish the hypervisors that are in progress, and start no others.',
    ],
    [
      'now',
      'Now',
      'A hypervisor that is being drained will return to service without a reboot. Migrated servers will stay where they are.',
    ],
  ],
};

const CONSENT_FIELD: FormField = {
  name: 'answer',
  label: "The owner's answer",
  radios: [
    [
      'yes',
      'The server may be shut down',
      'After the notice period, Nightshift will shut it down for the reboot and then start it again.',
    ],
    ['no', 'The server must keep running', 'Nightshift will not shut it down.'],
  ],
};

export const CAMPAIGN_FORMS: ConsoleForms = {
  // Adds a choice to the form of the core: a campaign can also stop after the current hypervisor.
  stop: runForm(async (visit, run) => {
    const stopNow = await stopRun(visit, run);
    const isRealCampaign = run.job === CAMPAIGN_JOB && run.acting;
    // The core returns a message instead of a form if the run cannot be stopped.
    if (!isRealCampaign || !('submit' in stopNow)) return stopNow;
    return {
      ...stopNow,
      fields: [WHEN_FIELD, ...(stopNow.fields ?? [])],
      async submit({ when, commands, why }) {
        if (when === 'now') return stopNow.submit({ commands, why });
        if (commands !== undefined && commands !== 'finish')
          refuseUnused('commands', 'Commands can be stopped only if the campaign stops now.');
        await perform(visit, STOP_CAMPAIGN, { params: { id: run.id }, body: { why } });
        return { text: 'The campaign will not start another hypervisor.' };
      },
    };
  }),
  // The way back is a run of the campaign, whose title would promise the opposite.
  start: {
    ...START_FORM,
    async open(visit) {
      const form = await START_FORM.open(visit);
      if (subjectOf(visit, 'job') !== CAMPAIGN_JOB || !('submit' in form)) return form;
      const { options, report } = await findPreview(visit, CAMPAIGN_JOB, subjectOf(visit, 'preview'));
      const { goBack } = options as { readonly goBack?: { readonly kernel: string } };
      if (goBack === undefined) return form;
      const facts = [...(form.facts ?? []), ...describeWayBackStart(report, visit.zone)];
      return { ...form, title: `Go back from kernel ${goBack.kernel}?`, facts, button: 'Go back' };
    },
  },
  // The page of the job shows the preview, and starts the run only if a repetition of it has the same result.
  'go-back': {
    open(visit) {
      const kernel = subjectOf(visit, 'kernel');
      return {
        title: `Go back from kernel ${kernel}?`,
        facts: [
          'Each machine that would boot this kernel is pinned to its previous one, and those that run it are rebooted.',
        ],
        details:
          'Nothing changes yet. You first see which hosts would go back and when, and which fixes that reopens.',
        fields: [{ ...WHY_FIELD, label: 'What is wrong with the kernel?' }],
        button: 'Preview',
        async submit({ why }) {
          const { run } = await perform(visit, GO_BACK_FROM_KERNEL, {
            params: { kernel },
            body: { reason: why || undefined },
          });
          return {
            text: 'Read the preview, and press Start to go back.',
            next: withQuery(pathTo('jobs', CAMPAIGN_JOB), { preview: run }),
          };
        },
      };
    },
  },

  consent: {
    scope: 'run',
    async open(visit) {
      const [run, server] = [subjectOf(visit, 'run'), subjectOf(visit, 'server')];
      const question = (await visit.control.rows(OWNER_QUESTIONS)).get(server);
      if (question?.run !== run)
        return nothingChanged('Nightshift is not waiting for the owner of this server.');
      const [known] = (await findServers(visit.control, ({ id }) => id === server, 1)).servers;
      return {
        title: `What did the owner of ${known?.name || server} answer?`,
        facts: [`The server ${server} on ${question.hypervisor} cannot be live-migrated (${question.why}).`],
        details: 'Only the first answer counts, and it cannot be changed.',
        fields: [CONSENT_FIELD, { ...WHY_FIELD, label: 'How did they answer?' }],
        button: 'Record the answer',
        submit: ({ answer, why }) => giveAnswer(visit, run, restartQuestionKey(server), { answer, why }),
      };
    },
  },
};

/** What begins with the way back, from the report of its preview. */
function describeWayBackStart(report: Report | undefined, zone: string): string[] {
  const itemsOf = (key: string) => report?.sections?.find((section) => section.key === key)?.items ?? [];
  const pinned = itemsOf('going-back').flatMap(({ facts }) => facts?.machines as string[]);
  const reboots = itemsOf('this-run').flatMap(({ text, facts }) => [
    formatText(text, zone),
    ...(facts === undefined ? [] : [`The reboots concern ${formatList(facts.machines as string[])}.`]),
  ]);
  if (pinned.length === 0) return reboots;
  return [
    ...reboots,
    `These machines are pinned to an earlier kernel, and count as unpatched until they run a corrected one: ${formatList(pinned.toSorted(byName))}.`,
  ];
}

/** Forms of a reboot campaign: stopping it, starting its dry run, and recording the answer of a server's owner. */

import { giveAnswer } from '../../../core/console/forms/answer-forms.ts';
import { startDryRun } from '../../../core/console/forms/dry-runs.ts';
import {
  type ConsoleForms,
  nothingChanged,
  perform,
  refuseUnused,
  subjectOf,
} from '../../../core/console/forms/form.ts';
import { runForm, stopRun } from '../../../core/console/forms/run-forms.ts';
import { type FormField, WHY_FIELD } from '../../../core/console/parts/fields.ts';
import { OWNER_QUESTIONS } from '../../openstack/owners/tables.ts';
import { STOP_CAMPAIGN } from '../actions/campaigns.ts';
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
  refresh: {
    scope: 'job',
    readsCloud: true,
    open: (visit) => ({
      title: 'Check all hypervisors with a dry run?',
      details: 'The dry run changes nothing.',
      button: 'Refresh',
      async submit() {
        await startDryRun(visit, { job: CAMPAIGN_JOB, options: {} }, 0);
        return { text: 'A dry run is checking the hypervisors. This page shows what it finds.' };
      },
    }),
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

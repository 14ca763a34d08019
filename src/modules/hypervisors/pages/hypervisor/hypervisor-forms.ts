/** The console's forms for a hypervisor: claim it, request its reboot, end its claim, and return an orphan. */

import { NO_REASON, quoteReason } from '../../../../common/text/no-reason.ts';
import { actionFields } from '../../../../core/console/forms/action-fields.ts';
import {
  type ConsoleForms,
  nothingChanged,
  perform,
  subjectOf,
} from '../../../../core/console/forms/form.ts';
import { pathTo } from '../../../../core/console/parts/links.ts';
import { when } from '../../../../core/console/parts/times.ts';
import { describeOrphanedChange } from '../../../../core/orphans/describe-orphans.ts';
import { recordedOrphans } from '../../../../core/orphans/find-orphans.ts';
import {
  CLAIM_HYPERVISOR,
  describeHeldReturn,
  describeRunUnderWay,
  listClaims,
  UNCLAIM_HYPERVISOR,
} from '../../actions/claims.ts';
import nameEndangeredDeadline from '../../actions/endangered.ts';
import { RETURN_ORPHAN } from '../../actions/orphans.ts';
import { describeNewRequest, REQUEST_REBOOT } from '../../actions/reboot-requests.ts';
import { listOrphanedChanges } from '../../tables/hand-back.ts';
import { CAMPAIGN_FORMS } from '../campaign-forms.ts';
import { MAINTENANCE_FORMS } from '../maintenances/maintenance-forms.ts';

const forms: ConsoleForms = {
  ...CAMPAIGN_FORMS,
  ...MAINTENANCE_FORMS,
  claim: {
    async open(visit) {
      const hypervisor = subjectOf(visit, 'hypervisor');
      const existingClaim = (await listClaims(visit.control, visit.now.getTime())).find(
        (claim) => claim.hypervisor === hypervisor,
      );
      const riskToDeadline = await nameEndangeredDeadline(
        { kind: 'claim', key: hypervisor, isPlanned: true },
        visit,
      );
      return {
        title: `Claim ${hypervisor}?`,
        facts: existingClaim
          ? [quoteReason(`This replaces the claim of ${existingClaim.by}`, existingClaim.reason)]
          : [],
        details: `Jobs will skip this hypervisor until your claim ends. A campaign that is draining it will stop, and give it back as it was. If its reboot has begun, it stays disabled until your claim ends. ${riskToDeadline ?? ''}`,
        fields: actionFields(CLAIM_HYPERVISOR, { until: { initial: '1d' } }),
        button: `Claim ${hypervisor}`,
        async submit({ until, reason = NO_REASON }) {
          const claim = await perform(visit, CLAIM_HYPERVISOR, {
            params: { hypervisor },
            body: { until, reason },
          });
          const underWay =
            claim.runUnderWay === undefined ? '' : ` ${describeRunUnderWay(claim.runUnderWay)}`;
          const held = claim.holdsReturn === undefined ? '' : ` ${describeHeldReturn(claim.holdsReturn)}`;
          const text = `You have claimed ${hypervisor} until ${when(claim.until, visit)}.${underWay}${held}`;
          const undo = existingClaim ? undefined : { form: 'unclaim', subject: { hypervisor } };
          return { text, undo };
        },
      };
    },
  },
  'request-reboot': {
    open: (visit) => ({
      title: 'Request reboots?',
      details: 'Nothing is rebooted now. The next campaigns will plan these hypervisors as usual.',
      fields: [
        {
          name: 'names',
          label: 'Names',
          help: 'Separate several names with commas.',
          required: true,
          initial: visit.query.aggregate ?? '',
        },
        ...actionFields(REQUEST_REBOOT, {
          others: false,
          aggregate: {
            label: 'These are names of',
            help: undefined,
            initial: visit.query.aggregate ? 'true' : '',
            select: [
              ['', 'Hypervisors'],
              ['true', 'Aggregates'],
            ],
          },
          firmware: {
            select: [
              ['', 'No'],
              ['true', 'Yes'],
            ],
          },
        }),
      ],
      button: 'Request reboots',
      async submit({ names = '', aggregate, firmware, reason = NO_REASON }) {
        // The name of an aggregate may contain spaces.
        const [hypervisor, ...others] = names
          .split(aggregate === 'true' ? ',' : /[\s,]/)
          .map((name) => name.trim())
          .filter(Boolean);
        const request = await perform(visit, REQUEST_REBOOT, {
          params: { hypervisor },
          body: { others, reason, aggregate: aggregate === 'true', firmware: firmware === 'true' },
        });
        return { text: describeNewRequest(request) };
      },
    }),
  },
  'return-orphan': {
    scope: 'job',
    readsCloud: true,
    async open(visit) {
      const hypervisor = subjectOf(visit, 'hypervisor');
      const orphans = listOrphanedChanges(await recordedOrphans(visit.engine)).filter(
        (orphan) => orphan.hypervisor === hypervisor,
      );
      if (orphans.length === 0)
        return nothingChanged(`No lost or killed run has left changes on ${hypervisor}.`);
      return {
        title: `Return ${hypervisor} to service?`,
        facts: orphans.map(describeOrphanedChange),
        details:
          'Make sure that nobody is working on the hypervisor. If it passes its checks, Nightshift will undo these changes.',
        fields: actionFields(RETURN_ORPHAN),
        button: 'Check and return to service',
        async submit({ why }) {
          const { run } = await perform(visit, RETURN_ORPHAN, { params: { hypervisor }, body: { why } });
          return { text: `${hypervisor} is being checked.`, next: pathTo('runs', run) };
        },
      };
    },
  },
  unclaim: {
    async open(visit) {
      const hypervisor = subjectOf(visit, 'hypervisor');
      const claim = (await listClaims(visit.control, visit.now.getTime())).find(
        (candidate) => candidate.hypervisor === hypervisor,
      );
      if (claim === undefined) return nothingChanged(`${hypervisor} is not claimed.`);
      return {
        title: `End the claim on ${hypervisor}?`,
        // The button Undo submits a form without asking, unless it has facts. Another operator's claim must not end so.
        facts: claim.by === visit.by ? [] : [quoteReason(`${claim.by} has claimed it`, claim.reason)],
        details: 'Jobs will be able to drain and reboot this hypervisor again.',
        fields: actionFields(UNCLAIM_HYPERVISOR),
        button: 'Unclaim',
        async submit({ why }) {
          await perform(visit, UNCLAIM_HYPERVISOR, { params: { hypervisor }, body: { why } });
          return { text: `${hypervisor} is no longer claimed.` };
        },
      };
    },
  },
};

export default forms;

/** The console's forms that plan an outage, change the end of a maintenance, and end it. */

import { formatList, zoneName } from '../../../../common/format.ts';
import { quoteReason } from '../../../../common/text/no-reason.ts';
import { asSentence, endSentence } from '../../../../common/text/sentence.ts';
import { actionFields } from '../../../../core/console/forms/action-fields.ts';
import {
  type ConsoleForms,
  type FormConfirmation,
  nothingChanged,
  perform,
  subjectOf,
} from '../../../../core/console/forms/form.ts';
import { findPreview, START_FORM } from '../../../../core/console/forms/start-form.ts';
import type { FormField } from '../../../../core/console/parts/fields.ts';
import type { FormValues } from '../../../../core/console/parts/form-values.ts';
import { pathTo, withQuery } from '../../../../core/console/parts/links.ts';
import { when } from '../../../../core/console/parts/times.ts';
import type { Visit } from '../../../../core/console/visit.ts';
import type { RunDetails } from '../../../../core/engine/runs/runs.ts';
import { faulty } from '../../../../core/http/problem.ts';
import { formatText } from '../../../../core/reports/text.ts';
import { UNDRAIN_HYPERVISOR } from '../../actions/maintenance.ts';
import { DRAIN_HYPERVISOR } from '../../actions/start-maintenance.ts';
import { DRAIN_JOB } from '../../names/jobs.ts';
import { listWords } from '../../names/maintenance-name.ts';
import {
  chooseMaintenance,
  type MaintenanceChoice,
  nameExactly,
} from '../../outlook/maintenances/choose-maintenance.ts';
import { describeDates } from '../../outlook/maintenances/describe-maintenance.ts';
import { canBeCalledOff, isOff, listServerStates } from '../../outlook/maintenances/maintenance-state.ts';
import { listOpenHosts, type Maintenance } from '../../tables/maintenances.ts';
import { CAMPAIGN_FORMS } from '../campaign-forms.ts';

const NAMED = 20;

function choice(label: string, no: string, yes: string): Partial<FormField> {
  const select = [
    ['', no],
    ['true', yes],
  ] as const;
  return { label, help: undefined, select };
}

/** The name `Etc/GMT-4` has the opposite sign of its offset, which the pages show as `GMT+4`. */
function nameZone({ zone, now }: Visit): string {
  return zone.startsWith('Etc/') ? zoneName(now, zone) : zone;
}

export const MAINTENANCE_FORMS: ConsoleForms = {
  // The page of the job shows the preview, and starts the run only if a repetition of it has the same result.
  outage: {
    open: (visit) => ({
      title: 'Plan an outage?',
      details:
        'Nothing changes yet. You first see which servers would move, which would go off, and which are left to you.',
      fields: [
        {
          name: 'names',
          label: 'Hypervisors or aggregates',
          help: 'Separate several names with commas.',
          required: true,
          initial: visit.query.names,
        },
        {
          name: 'from',
          label: 'Ready to be switched off at',
          help: `For example Sat 05:00, in the time zone ${nameZone(visit)}.`,
          required: true,
        },
        { name: 'until', label: 'Switched on again at', help: 'For example Sat 18:00.', required: true },
        { name: 'reason', label: 'Reason', help: 'The owners of the servers will read it.', required: true },
        ...actionFields(DRAIN_HYPERVISOR, {
          stopServers: choice(
            'Servers that cannot move',
            'Refuse the outage',
            'Shut them down, after a notice',
          ),
          outsideWindow: choice('Servers move', 'In the maintenance window', 'At any time'),
          ignoreLimits: choice(
            'If it is too late for the usual notice',
            'Refuse the outage',
            'Tell owners at once',
          ),
        }).filter(({ name }) => ['stopServers', 'outsideWindow', 'ignoreLimits'].includes(name)),
      ],
      button: 'Preview',
      async submit(values) {
        const { names, from, until, reason } = required(values, 'names', 'from', 'until', 'reason');
        const isChosen = (name: string): boolean => values[name] === 'true';
        const { run } = await perform(visit, DRAIN_HYPERVISOR, {
          params: { hypervisor: names.trim().replaceAll(/\s*,\s*/g, ',') },
          body: {
            from,
            until,
            reason,
            stopServers: isChosen('stopServers'),
            outsideWindow: isChosen('outsideWindow'),
            ignoreLimits: isChosen('ignoreLimits'),
          },
        });
        return {
          text: 'Read the preview, and press Start to plan the outage.',
          next: withQuery(pathTo('jobs', DRAIN_JOB), { preview: run }),
        };
      },
    }),
  },
  start: {
    ...START_FORM,
    async open(visit) {
      const form = await CAMPAIGN_FORMS['start']!.open(visit);
      if (subjectOf(visit, 'job') !== DRAIN_JOB || !('submit' in form)) return form;
      return asOutageConfirmation(
        form,
        await findPreview(visit, DRAIN_JOB, subjectOf(visit, 'preview')),
        visit.zone,
      );
    },
  },
  'maintenance-end': {
    scope: 'job',
    readsCloud: true,
    open(visit) {
      const typed = subjectOf(visit, 'hypervisor');
      const subject = findSubject(visit, typed);
      if (subject.kind !== 'one') return nothingChanged(describeNoChoice(typed, subject));
      const { row } = subject;
      return {
        title: `Change the end of the maintenance of ${row.name}?`,
        facts: [
          describeOrder(row),
          formatText(describeDates(row, visit.now.getTime()), visit.zone),
          `The new end applies to ${formatList(listOpenHosts(row), NAMED)}.`,
        ],
        details: 'Owners whose servers are off for this maintenance, or will be, hear of the new end.',
        fields: actionFields(UNDRAIN_HYPERVISOR, {
          at: {
            label: 'New end',
            help: `For example Sat 20:00 or 4h, in the time zone ${nameZone(visit)}.`,
            required: true,
          },
          acceptChanges: false,
        }),
        button: 'Change the end',
        async submit(values) {
          // Without a time, the action would end the maintenance.
          const { at } = required(values, 'at');
          const params = { hypervisor: nameExactly(row, visit.overview.maintenances ?? []) };
          const { until } = await perform(visit, UNDRAIN_HYPERVISOR, {
            params,
            body: { at, why: values.why },
          });
          return { text: `The maintenance of ${row.name} now ends ${when(until!, visit)}.` };
        },
      };
    },
  },
  undrain: {
    scope: 'job',
    readsCloud: true,
    open(visit) {
      const typed = subjectOf(visit, 'hypervisor');
      const subject = findSubject(visit, typed);
      if (subject.kind !== 'one') return nothingChanged(describeNoChoice(typed, subject));
      const { row, hosts } = subject;
      const hypervisor =
        listWords(typed)
          .filter((word) => word !== row.run)
          .join() || row.name;
      const isCalledOff = canBeCalledOff(row, hosts, visit.now.getTime());
      return {
        title: isCalledOff
          ? `Call off the outage of ${hypervisor}?`
          : `End the maintenance of ${hypervisor} now?`,
        facts: [
          describeOrder(row),
          formatText(describeDates(row, visit.now.getTime()), visit.zone),
          ...describeEnding(row, hosts, visit.now.getTime()),
        ],
        fields: actionFields(UNDRAIN_HYPERVISOR, {
          at: false,
          acceptChanges:
            !isCalledOff &&
            choice('Devices, units and clock', 'Must be the same as before', 'May have changed'),
        }),
        button: isCalledOff ? 'Call off' : 'Undrain',
        async submit({ acceptChanges, why }) {
          const body = { why, acceptChanges: acceptChanges === 'true' };
          await perform(visit, UNDRAIN_HYPERVISOR, { params: { hypervisor: typed }, body });
          return {
            text: isCalledOff
              ? `The outage of ${hypervisor} is being called off.`
              : `The maintenance of ${hypervisor} is ending.`,
          };
        },
      };
    },
  },
};

/** A form is about a whole maintenance, or about one of its hypervisors. */
function findSubject({ overview }: Visit, typed: string): MaintenanceChoice {
  return chooseMaintenance(typed, overview.maintenances ?? []);
}

function describeNoChoice(typed: string, { kind }: MaintenanceChoice): string {
  return kind === 'none'
    ? `${typed} is not in maintenance.`
    : `${typed} is in several maintenances. Choose one on the page Maintenance.`;
}

/** A browser checks only that a required field is not empty, and a blank one arrives as missing. */
function required<Name extends string>(values: FormValues, ...names: Name[]): Record<Name, string> {
  const missing = names.filter((name) => values[name] === undefined);
  if (missing.length > 0) throw faulty(missing.map((path) => ({ path, message: 'Please fill this in.' })));
  return values as Record<Name, string>;
}

function describeOrder({ by, reason }: Maintenance): string {
  return quoteReason(`Requested by ${by}`, reason);
}

function describeEnding(row: Maintenance, hosts: readonly string[], now: number): string[] {
  const { planned, closed } = Object.groupBy(hosts, (name) =>
    row.hosts[name]!.stage === 'planned' ? 'planned' : 'closed',
  );
  const off = listServerStates(row).filter((server) => isOff(server) && hosts.includes(server.host));
  const isDraining = hosts.some((name) => row.hosts[name]!.stage === 'draining');
  const isAhead = row.outage !== undefined && now < row.outage.from;
  return [
    ...new Set(hosts.flatMap((name) => row.hosts[name]!.problem ?? []).map(asSentence)),
    planned && `${formatList(planned, NAMED)} will not be taken out.`,
    closed &&
      (canBeCalledOff(row, hosts, now)
        ? `Nightshift will enable ${formatList(closed, NAMED)} again.`
        : `Nightshift will check ${formatList(closed, NAMED)}, and enable each one that passes.`),
    isDraining && 'The drain stops. Servers that have moved stay where they are.',
    off.length > 0 &&
      `It will start ${formatList(
        off.map(({ name }) => name),
        NAMED,
      )}.`,
    isAhead &&
      'Owners who were told of the outage hear that it is called off. If the power is cut anyway, running servers crash.',
  ].filter((fact) => typeof fact === 'string');
}

/** The confirmation of an outage repeats its plan. */
function asOutageConfirmation(
  form: FormConfirmation,
  { options, report }: RunDetails,
  zone: string,
): FormConfirmation {
  const { hypervisor, from } = options as { readonly hypervisor: string; readonly from?: string };
  if (from === undefined) return form;
  const [headline = '', ...others] = form.facts ?? [];
  const plan = (report?.sections ?? []).flatMap(({ title, text = '', items = [], summary = items }) => {
    const parts = [text, ...summary.map((item) => item.text ?? '')].map((part) => formatText(part, zone));
    const sentences = parts.filter(Boolean).map(endSentence).join(' ');
    return sentences === '' ? [] : `${title === undefined ? '' : `${title}: `}${sentences}`;
  });
  return {
    ...form,
    title: `Plan the outage of ${hypervisor}?`,
    facts: [headline, ...plan, ...others],
    button: 'Plan the outage',
  };
}

/** The console's forms that change the end of a maintenance, and end it. */

import { formatList, nameZone } from '../../../../common/format.ts';
import { quoteReason } from '../../../../common/text/no-reason.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import { actionFields } from '../../../../core/console/forms/action-fields.ts';
import {
  type ConsoleForms,
  nothingChanged,
  perform,
  subjectOf,
} from '../../../../core/console/forms/form.ts';
import { switchField } from '../../../../core/console/parts/fields.ts';
import { onPage, when } from '../../../../core/console/parts/times.ts';
import type { Visit } from '../../../../core/console/visit.ts';
import { faulty } from '../../../../core/http/problem.ts';
import { UNDRAIN_HYPERVISOR } from '../../actions/maintenance.ts';
import { listWords } from '../../names/maintenance-name.ts';
import { maintenanceNoun, maintenanceWork, WORDS } from '../../names/work.ts';
import {
  chooseMaintenance,
  type MaintenanceChoice,
  nameExactly,
} from '../../outlook/maintenances/choose-maintenance.ts';
import { describeDates } from '../../outlook/maintenances/describe-maintenance.ts';
import { canBeCalledOff, isOff, listServerStates } from '../../outlook/maintenances/maintenance-state.ts';
import { isRetirement, listOpenHosts, type Maintenance } from '../../tables/maintenances.ts';

const NAMED = 20;

export const MAINTENANCE_FORMS: ConsoleForms = {
  'maintenance-end': {
    scope: 'job',
    readsCloud: true,
    open(visit) {
      const typed = subjectOf(visit, 'hypervisor');
      const subject = findSubject(visit, typed);
      if (subject.kind !== 'one') return nothingChanged(describeNoChoice(typed, subject));
      const { row } = subject;
      if (isRetirement(row)) return nothingChanged(`The retirement of ${row.name} has no end.`);
      return {
        title: `Change the end of the ${maintenanceNoun(row)} of ${row.name}?`,
        facts: [
          describeOrder(row),
          onPage(describeDates(row, visit.now.getTime()), visit),
          `The new end applies to ${formatList(listOpenHosts(row), NAMED)}.`,
        ],
        details: `Owners whose servers are off for this ${maintenanceNoun(row)}, or will be, hear of the new end.`,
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
          const { at } = values;
          if (at === undefined) throw faulty([{ path: 'at', message: 'Please fill this in.' }]);
          const params = { hypervisor: nameExactly(row, visit.overview.maintenances ?? []) };
          const { until } = await perform(visit, UNDRAIN_HYPERVISOR, {
            params,
            body: { at, why: values.why },
          });
          return { text: `The ${maintenanceNoun(row)} of ${row.name} now ends ${when(until!, visit)}.` };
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
      const isCalledOff = isRetirement(row) || canBeCalledOff(row, hosts, visit.now.getTime());
      return {
        title: isCalledOff
          ? `Call off the ${maintenanceNoun(row)} of ${hypervisor}?`
          : `End the ${maintenanceNoun(row)} of ${hypervisor} now?`,
        facts: [
          describeOrder(row),
          onPage(describeDates(row, visit.now.getTime()), visit),
          ...describeEnding(row, hosts, visit.now.getTime()),
        ],
        fields: actionFields(UNDRAIN_HYPERVISOR, {
          at: false,
          acceptChanges:
            !isCalledOff &&
            switchField('Devices, units and clock', 'Must be the same as before', 'May have changed'),
        }),
        button: isCalledOff ? 'Call off' : WORDS[maintenanceWork(row)].end,
        async submit({ acceptChanges, why }) {
          const body = { why, acceptChanges: acceptChanges === 'true' };
          await perform(visit, UNDRAIN_HYPERVISOR, { params: { hypervisor: typed }, body });
          return {
            text: isCalledOff
              ? `The ${maintenanceNoun(row)} of ${hypervisor} is being called off.`
              : `The ${maintenanceNoun(row)} of ${hypervisor} is ending.`,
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
      (isRetirement(row)
        ? 'Owners who were told of a restart hear that it is called off.'
        : 'Owners who were told of the outage hear that it is called off. If the power is cut anyway, running servers crash.'),
  ].filter((fact) => typeof fact === 'string');
}

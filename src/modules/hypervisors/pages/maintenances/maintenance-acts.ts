/** Draining a hypervisor and planning an outage or a retirement, in the console's words. */

import { nameZone } from '../../../../common/format.ts';
import { byName } from '../../../../common/names.ts';
import { endSentence } from '../../../../common/text/sentence.ts';
import { parseDeadline } from '../../../../common/time/parse-deadline.ts';
import type { ConsoleAct } from '../../../../core/console/acts.ts';
import { perform } from '../../../../core/console/forms/form.ts';
import { type FormField, switchField } from '../../../../core/console/parts/fields.ts';
import type { FormValues } from '../../../../core/console/parts/form-values.ts';
import { asTypedTime, onPage, when } from '../../../../core/console/parts/times.ts';
import type { Visit } from '../../../../core/console/visit.ts';
import type { Json } from '../../../../core/engine/job.ts';
import { DRAIN_HYPERVISOR } from '../../actions/start-maintenance.ts';
import { DRAIN_JOB } from '../../names/jobs.ts';
import { listWords } from '../../names/maintenance-name.ts';
import { WORDS } from '../../names/work.ts';

type Options = Readonly<Record<string, Json>>;

const SERVERS_MOVE = {
  name: 'outsideWindow',
  ...switchField('Servers move', 'In the maintenance window', 'At any time'),
};

const DRAIN_SWITCHES: readonly FormField[] = [
  {
    name: 'stopServers',
    ...switchField('Servers that cannot move', 'Refuse the drain', 'Shut them down until the end'),
  },
  { name: 'moveStopped', ...switchField('Stopped servers', 'Leave them there', 'Move them too') },
  SERVERS_MOVE,
  { name: 'takeOver', ...switchField('If somebody has disabled it', 'Refuse the drain', 'Take it over') },
  {
    name: 'ignoreLimits',
    ...switchField('If a limit or a stop forbids it', 'Refuse the drain', 'Drain it anyway'),
  },
];

const OUTAGE_SWITCHES: readonly FormField[] = [
  {
    name: 'stopServers',
    ...switchField('Servers that cannot move', 'Refuse the outage', 'Shut them down, after a notice'),
  },
  SERVERS_MOVE,
  {
    name: 'ignoreLimits',
    ...switchField('If it is too late for the usual notice', 'Refuse the outage', 'Tell owners at once'),
  },
];

const RETIREMENT_SWITCHES: readonly FormField[] = [
  {
    name: 'stopServers',
    ...switchField(
      'Servers that cannot move live',
      'Refuse the retirement',
      'Move them with a restart, after a notice',
    ),
  },
  SERVERS_MOVE,
  {
    name: 'ignoreLimits',
    ...switchField('If it is too late for the usual notice', 'Refuse the retirement', 'Tell owners at once'),
  },
];

export const DRAIN_ACT: ConsoleAct = {
  job: DRAIN_JOB,
  subject: 'hypervisor',
  title: (hypervisor) => `Drain ${hypervisor}`,
  button: WORDS.drain.begin,
  explanation: 'Nothing changes yet. You first see what would happen to each server.',
  fields: (visit) => [
    { name: 'reason', label: 'Reason', help: 'Nova and the reports will show it.', required: true },
    { ...timeField(visit, 'until', 'Back in service at', 'Thu 12:00 or 4h'), initial: '1d' },
    ...DRAIN_SWITCHES,
  ],
  preview: (visit, { hypervisor, reason, until, ...values }) =>
    previewDrain(visit, hypervisor!, { reason, until, ...readSwitches(DRAIN_SWITCHES, values) }),
  valuesOf: (options, visit) =>
    (options.from ?? options.by) === undefined ? valuesOfDrain(options, DRAIN_SWITCHES, visit) : undefined,
};

export const OUTAGE_ACT: ConsoleAct = {
  job: DRAIN_JOB,
  subject: 'names',
  title: (names) => (names === undefined ? 'Plan an outage' : `Plan the outage of ${names}`),
  button: WORDS.outage.begin,
  explanation:
    'Nothing changes yet. You first see which servers would move, which would go off, and which are left to you.',
  fields: (visit) => [
    namesField(visit),
    timeField(visit, 'from', 'Ready to be switched off at', 'Sat 05:00'),
    timeField(visit, 'until', 'Switched on again at', 'Sat 18:00'),
    { name: 'reason', label: 'Reason', help: 'The owners of the servers will read it.', required: true },
    ...OUTAGE_SWITCHES,
  ],
  otherOptions: ['hypervisor'],
  preview: (visit, { names, from, until, reason, ...values }) =>
    previewDrain(visit, listWords(names!).join(), {
      from,
      until,
      reason,
      ...readSwitches(OUTAGE_SWITCHES, values),
    }),
  valuesOf(options, visit) {
    const values = valuesOfDrain(options, OUTAGE_SWITCHES, visit);
    if (values === undefined || options.from === undefined) return undefined;
    return { ...values, names: values.hypervisor, from: inSiteTime(options.from, visit, 'from') };
  },
  faultsOf({ options, error }, visit) {
    const known = new Set(suggestNames(visit).map(([name]) => name));
    const unknown = listWords((options as Options).hypervisor as string).filter((name) => !known.has(name));
    return unknown.some((name) => error?.includes(name)) ? { names: error } : {};
  },
  factsOf: ({ report }, visit) =>
    (report?.sections ?? []).flatMap(({ title, text = '', items = [], summary = items }) => {
      const parts = [text, ...summary.map((item) => item.text)].map((part) => onPage(part, visit));
      const sentences = parts.filter(Boolean).map(endSentence).join(' ');
      return sentences === '' ? [] : `${title === undefined ? '' : `${title}: `}${sentences}`;
    }),
};

export const RETIREMENT_ACT: ConsoleAct = {
  ...OUTAGE_ACT,
  title: (names) => `Retire ${names ?? 'hypervisors'}`,
  button: WORDS.retirement.begin,
  explanation:
    'Nothing changes yet. You first see which servers would move, which would be restarted, and which are left to you.',
  fields: (visit) => [
    namesField(visit),
    timeField(visit, 'by', 'Empty for good by', '31 March or 8w'),
    {
      name: 'reason',
      label: 'Reason',
      help: 'The owners of restarted servers will read it.',
      required: true,
    },
    ...RETIREMENT_SWITCHES,
  ],
  preview: (visit, { names, by, reason, ...values }) =>
    previewDrain(visit, listWords(names!).join(), {
      by,
      reason,
      ...readSwitches(RETIREMENT_SWITCHES, values),
    }),
  valuesOf(options, visit) {
    const values = valuesOfDrain(options, RETIREMENT_SWITCHES, visit);
    if (values === undefined || options.by === undefined) return undefined;
    return { ...values, names: values.hypervisor, by: inSiteTime(options.by, visit, 'from') };
  },
};

function namesField(visit: Visit): FormField {
  return {
    name: 'names',
    label: 'Hypervisors or aggregates',
    help: 'Separate several names with commas.',
    required: true,
    suggestions: suggestNames(visit),
  };
}

function timeField(visit: Visit, name: string, label: string, example: string): FormField {
  return {
    name,
    label,
    help: `For example ${example}, in the time zone ${nameZone(visit)}.`,
    required: true,
    shown: (text) => inSiteTime(text, visit, name === 'until' ? name : 'from', (at) => when(at, visit)),
  };
}

/** The aggregates come first, because there are fewer of them. */
function suggestNames({ overview: { hypervisors } }: Visit): (readonly [string, string])[] {
  const aggregates = new Set(hypervisors.flatMap((hypervisor) => hypervisor.aggregates));
  const label = (names: Iterable<string>, kind: string) =>
    [...names].toSorted(byName).map((name) => [name, kind] as const);
  return [
    ...label(aggregates, 'Aggregate'),
    ...label(
      hypervisors.map(({ name }) => name),
      'Hypervisor',
    ),
  ];
}

async function previewDrain(visit: Visit, hypervisor: string, body: object): Promise<string> {
  return (await perform(visit, DRAIN_HYPERVISOR, { params: { hypervisor }, body })).run;
}

function readSwitches(switches: readonly FormField[], values: FormValues): Record<string, boolean> {
  return Object.fromEntries(switches.map(({ name }) => [name, values[name] === 'true']));
}

/** Undefined for a run that only continues a maintenance. */
function valuesOfDrain(
  options: Options,
  switches: readonly FormField[],
  visit: Visit,
): FormValues | undefined {
  const { hypervisor, reason, until, maintenance } = options;
  if (maintenance !== undefined) return undefined;
  return {
    hypervisor: hypervisor as string,
    reason: reason as string,
    until: until === undefined ? undefined : inSiteTime(until, visit, 'until'),
    ...Object.fromEntries(switches.flatMap(({ name }) => (options[name] === true ? [[name, 'true']] : []))),
  };
}

/** A time such as `4h` stays as it is, because it counts from the start of its run. */
function inSiteTime(
  time: Json,
  { zone, now }: Visit,
  edge: 'from' | 'until',
  format = (at: Date) => asTypedTime(at, zone),
): string {
  const text = time as string;
  const at = /^\d{4}-/.test(text) ? parseDeadline(text, zone, now, edge) : undefined;
  return at === undefined ? text : format(at);
}

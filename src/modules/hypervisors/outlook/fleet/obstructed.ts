/** The hypervisors that have obstacles, as every report shows them: grouped, with their age and their next steps. */

import { formatCount, formatList } from '../../../../common/format.ts';
import { byName } from '../../../../common/names.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import { type EpochMs, type Formatted, toIso } from '../../../../common/time/instant.ts';
import type { ReportItem, ReportSection } from '../../../../core/reports/report.ts';
import { formatText, joinSentences, type ReportText } from '../../../../core/reports/text.ts';
import { verdictName } from '../../../../core/reports/verdicts.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import { type HypervisorObstacle, OBSTACLE_INSTANTS } from '../../obstacles/obstacle-types.ts';
import type { MachineStatus } from './hypervisor-status.ts';

/** A group of hypervisors with the same state and obstacles. It has the times of the one that has waited longest. */
export type Obstructed = {
  readonly names: readonly string[];
  readonly label: MachineStatus['label'];
  readonly obstacles: readonly HypervisorObstacle[];
  readonly unpatchedSince?: EpochMs;
};

/** For the results of steps, which have ISO strings in these fields. */
export const OBSTRUCTED_INSTANTS = { unpatchedSince: true, obstacles: OBSTACLE_INSTANTS } as const;
export type StoredObstructed = Formatted<Obstructed, typeof OBSTRUCTED_INSTANTS>;

/** The section of a report for each state that can have obstacles, the most urgent first. Never rename the keys. */
const SECTIONS = {
  failed: { key: 'attention', state: NEEDS_ATTENTION, is: 'needs attention', are: 'need attention' },
  down: { key: 'down', state: 'stands still', is: 'is down', are: 'are down' },
  blocked: { key: 'blocked', state: 'blocked', is: 'is blocked', are: 'are blocked' },
  'in-maintenance': {
    key: 'maintenance',
    state: 'in maintenance',
    is: 'is in maintenance',
    are: 'are in maintenance',
  },
  disabled: { key: 'disabled', state: 'disabled', is: 'is disabled', are: 'are disabled' },
  skipped: { key: 'skipped', state: 'skipped', is: 'is skipped', are: 'are skipped' },
  'needs-update': {
    key: 'no-updates',
    state: 'needs update',
    is: 'cannot be updated',
    are: 'cannot be updated',
  },
  unknown: {
    key: 'unchecked',
    state: 'not checked',
    is: 'could not be checked',
    are: 'could not be checked',
  },
} as const;

type ObstructedLabel = keyof typeof SECTIONS;
const LABELS = Object.keys(SECTIONS) as ObstructedLabel[];

const NAMES_SHOWN = 30;
const OBSTACLES_SHOWN = 4;

/** A hypervisor whose only obstacle is one failed drain is left out, because the next campaign takes it like any other. */
export function groupObstructed(hypervisors: readonly MachineStatus[]): Obstructed[] {
  const obstructed = hypervisors
    .filter(({ label, obstacles }) => label in SECTIONS && obstacles.length > 0)
    .toSorted((a, b) => byName(a.name, b.name));
  const alike = Map.groupBy(obstructed, ({ label, obstacles }) =>
    JSON.stringify([
      label,
      obstacles.map(({ cause, sharedCause, actions }) => [sharedCause ?? cause, actions]),
    ]),
  );
  return [...alike.values()].map(toGroup);
}

function toGroup(members: readonly MachineStatus[]): Obstructed {
  const names = members.map(({ name }) => name);
  const [oldest] = members.toSorted((a, b) => byAge(a.unpatchedSince, b.unpatchedSince));
  const { label, obstacles, unpatchedSince } = oldest!;
  if (members.length === 1) return { names, label, obstacles, unpatchedSince };
  const shared = obstacles.map((obstacle) => ({
    ...obstacle,
    cause: obstacle.sharedCause ?? obstacle.cause,
  }));
  return { names, label, obstacles: shared, unpatchedSince };
}

/** Sorts the oldest time first, and an unknown one last. */
export function byAge(a = Number.MAX_SAFE_INTEGER, b = Number.MAX_SAFE_INTEGER): number {
  return a - b;
}

/** The groups with only the hypervisors for which `keep` is true. */
export function keepObstructed(groups: readonly Obstructed[], keep: (name: string) => boolean): Obstructed[] {
  return groups
    .map((group) => ({ ...group, names: group.names.filter(keep) }))
    .filter(({ names }) => names.length > 0);
}

export function namesIn(groups: readonly Pick<Obstructed, 'names'>[]): string[] {
  return groups.flatMap(({ names }) => names);
}

/** Returns the count of each state, with its words for one hypervisor and for several. The style `brief` has no verbs. */
export function countObstructed(
  groups: readonly Obstructed[],
  style?: 'brief',
): (readonly [number, string, string])[] {
  return LABELS.map((label) => {
    const count = namesIn(withLabel(groups, label)).length;
    const { state, is, are } = SECTIONS[label];
    return style === 'brief' ? [count, verdictName(state), verdictName(state)] : [count, is, are];
  });
}

/** Returns a headline such as `hv07 and hv09 are blocked`. */
export function nameWithState({ names, label }: Obstructed): string {
  const { is, are } = SECTIONS[label as ObstructedLabel];
  return `${formatList(names, 3)} ${names.length === 1 ? is : are}`;
}

/** `toItems` gets the groups of one section. By default, each has an item of its own. */
export function obstructedSections(
  groups: readonly Obstructed[],
  now: EpochMs,
  toItems = (alike: readonly Obstructed[]): ReportItem[] => alike.map((group) => obstructedItem(group, now)),
): ReportSection[] {
  return LABELS.map((label) => {
    const { key, state } = SECTIONS[label];
    return { key, state, items: toItems(withLabel(groups, label)) };
  });
}

export function isObstructedSection({ key }: ReportSection): boolean {
  return LABELS.some((label) => SECTIONS[label].key === key);
}

function withLabel(groups: readonly Obstructed[], label: ObstructedLabel): Obstructed[] {
  return groups.filter((group) => group.label === label);
}

/** The item has the code of the first obstacle, and its facts list all of them. */
export function obstructedItem(group: Obstructed, now: EpochMs): ReportItem {
  const { names, label, obstacles, unpatchedSince } = group;
  const [name = ''] = names;
  const shown = obstacles.slice(0, OBSTACLES_SHOWN);
  const hiddenCount = obstacles.length - shown.length;
  const listed = obstacles.map(({ code, server, who, since }) => ({
    code,
    server: server?.name,
    who,
    since: toIso(since),
  }));
  const facts = { hypervisors: names, label, obstacles: listed };
  const actions = shown.flatMap((obstacle) => obstacle.actions);
  if (hiddenCount > 0)
    actions.push({
      label: `To see ${formatCount(hiddenCount, 'more obstacle')}`,
      command: `nightshift why ${name}`,
    });
  if (names.length > NAMES_SHOWN)
    actions.push({ label: 'To list all of them', command: 'nightshift hypervisors' });
  return {
    subject: formatList(names, NAMES_SHOWN),
    path: names.length === 1 ? `/hypervisors/${encodeURIComponent(name)}` : undefined,
    code: obstacles[0]?.code ?? label,
    facts: unpatchedSince === undefined ? facts : { ...facts, unpatchedSince: { at: toIso(unpatchedSince) } },
    text: joinSentences([...describeObstacles(shown), describeAge(group, now)]),
    actions,
  };
}

/** The machines of an item from `obstructedItem`. */
export function namesInItem({ facts }: ReportItem): readonly string[] {
  return (facts?.hypervisors as readonly string[] | undefined) ?? [];
}

/** Returns the item for `status`, which gives one command and leaves the others to `why`. */
export function briefItem(group: Obstructed, now: EpochMs): ReportItem {
  const item = obstructedItem(group, now);
  const why = { label: 'To see what to do', command: `nightshift why ${group.names[0]}` };
  return (item.actions?.length ?? 0) > 1 ? { ...item, actions: [why] } : item;
}

/** Obstacles that follow each other with the same next step share it. */
export function describeObstacles(obstacles: readonly HypervisorObstacle[]): ReportText[] {
  const merged = mergeAlike(obstacles);
  const nextSteps = merged.map(({ nextStep }) => JSON.stringify(nextStep));
  return merged.flatMap(({ cause, nextStep }, i) =>
    nextSteps[i] === nextSteps[i + 1] ? [cause] : [cause, nextStep],
  );
}

/** Servers with the same problem become one obstacle, which is as old as the oldest. It is only for display. */
export function mergeAlike(obstacles: readonly HypervisorObstacle[]): HypervisorObstacle[] {
  return [...Map.groupBy(obstacles, (obstacle) => obstacle.sharedProblem ?? obstacle).values()].map(
    (alike) => {
      const [oldest] = alike.toSorted((a, b) => byAge(a.since, b.since));
      if (alike.length === 1) return oldest!;
      const names = formatList(alike.map(({ server }) => server?.name ?? ''));
      return {
        ...oldest!,
        cause: `The servers ${names} ${oldest!.sharedProblem}.`,
        nextStep: mergeNextSteps(alike),
        actions: alike.flatMap(({ actions }) => actions),
      };
    },
  );
}

/** The servers share one next step if its words are the same for all of them. Otherwise each is named. */
function mergeNextSteps(alike: readonly HypervisorObstacle[]): ReportText {
  const distinct = (texts: readonly ReportText[]): ReportText[] => [
    ...new Map(texts.map((text) => [formatText(text, 'UTC'), text])).values(),
  ];
  const shared = distinct(alike.map(({ nextStep, sharedNextStep }) => sharedNextStep ?? nextStep));
  return joinSentences(shared.length === 1 ? shared : distinct(alike.map(({ nextStep }) => nextStep)));
}

export function daysUnpatched({ unpatchedSince }: Pick<Obstructed, 'unpatchedSince'>, now: EpochMs): number {
  return unpatchedSince === undefined ? 0 : Math.round((now - unpatchedSince) / DAY_MS);
}

/** Returns an empty text on the first day. */
export function describeAge(
  group: Pick<Obstructed, 'names' | 'unpatchedSince'>,
  now: EpochMs,
  noun = 'hypervisor',
): string {
  const days = daysUnpatched(group, now);
  if (days < 1) return '';
  const age = formatCount(days, 'day');
  if (group.names.length === 1) return `The ${noun} has been unpatched for ${age}.`;
  return `The ${noun}s have been unpatched for up to ${age}.`;
}

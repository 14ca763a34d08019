/** The hypervisors that have obstacles, as every report shows them: grouped, with their age and their next steps. */

import { formatCount, formatList } from '../../../../common/format.ts';
import { byName } from '../../../../common/names.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import { type EpochMs, type Formatted, type Present, toIso } from '../../../../common/time/instant.ts';
import { localDay } from '../../../../common/time/local-time.ts';
import type { ReportItem, ReportSection } from '../../../../core/reports/report.ts';
import { formatText, joinSentences, type ReportText, reportText } from '../../../../core/reports/text.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import { type HypervisorObstacle, OBSTACLE_INSTANTS } from '../../obstacles/obstacle-types.ts';
import { nameNightOf, nightOf } from '../../tables/nights.ts';
import type { MachineStatus } from './hypervisor-status.ts';
import { awaitsRing } from './hypervisor-status.ts';
import { needsSomebody } from './obstacles.ts';

/** A group of hypervisors with the same state and obstacles. It has the times of the one that has waited longest. */
export type Obstructed = {
  readonly names: readonly string[];
  readonly label: MachineStatus['label'];
  readonly obstacles: readonly HypervisorObstacle[];
  readonly unpatchedSince?: EpochMs;
  /** One of them runs the newest versions, and only asks for a reboot or needs a repair. */
  readonly hasPatched?: true;
  /** They are waiting only for their reinstallation. */
  readonly awaitNewSystem?: true | undefined;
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
/** Beyond so many items or names with one cause, people read a summary. */
const MAX_ITEMS = 2;
const MAX_ITEMS_WITH_COMMANDS = 5;
const MAX_NAMES = 12;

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
  const hasPatched = members.some(({ patched }) => patched) || undefined;
  const awaitNewSystem = members.every(({ newSystem }) => newSystem !== undefined) || undefined;
  if (members.length === 1) return { names, label, obstacles, unpatchedSince, hasPatched, awaitNewSystem };
  const shared = obstacles.map((obstacle) => ({
    ...obstacle,
    cause: obstacle.sharedCause ?? obstacle.cause,
  }));
  return { names, label, obstacles: shared, unpatchedSince, hasPatched, awaitNewSystem };
}

/** Sorts the oldest time first, and an unknown one last. */
function byAge(a = Number.MAX_SAFE_INTEGER, b = Number.MAX_SAFE_INTEGER): number {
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

/** Whether a sentence about all of these hypervisors may call them unpatched. */
export function areAllUnpatched(groups: readonly Pick<Obstructed, 'hasPatched'>[]): boolean {
  return groups.every(({ hasPatched }) => !hasPatched);
}

/** For each hypervisor that the forecast expects in the next two nights: when, as in `on Wednesday night`. */
export type NextTurns = Readonly<Record<string, string>>;

export function findNextTurns(dates: Readonly<Record<string, EpochMs>>, present: Present): NextTurns {
  const today = Date.parse(localDay(present.now, present.zone));
  const turns = Object.entries(dates)
    .toSorted(([, a], [, b]) => a - b)
    .map(([name, at]) => [name, nightOf(at, present.zone)] as const)
    .filter(([, night]) => [today, today + DAY_MS].includes(Date.parse(night)));
  return Object.fromEntries(turns.map(([name, night]) => [name, `on ${nameNightOf(night, present)}`]));
}

/** Returns the count of each state, with its words for one hypervisor and for several. */
export function countObstructed(
  groups: readonly Obstructed[],
  turns: NextTurns = {},
): (readonly [number, string, string])[] {
  const others = groups.filter((group) => !goesToPlan(group) && !isHeldBack(group));
  const byLabel = LABELS.map((label): [number, string, string] => {
    const count = namesIn(withLabel(others, label)).length;
    return [count, SECTIONS[label].is, SECTIONS[label].are];
  });
  const planned = groups
    .filter(goesToPlan)
    .flatMap((group) => group.names.map((name) => turns[name] ?? (awaitsRing(group) ? 'ring' : 'later')));
  const count = (turn: string): number => planned.filter((one) => one === turn).length;
  return [
    ...byLabel,
    [namesIn(groups.filter(isHeldBack)).length, 'is held back', 'are held back'],
    ...Array.from(
      new Set(Object.values(turns)),
      (turn) => [count(turn), `follows ${turn}`, `follow ${turn}`] as const,
    ),
    [count('ring'), 'is waiting for its ring', 'are waiting for their ring'],
    [count('later'), 'follows later', 'follow later'],
  ];
}

const LATER_TURNS = new Set(['ring', 'window', 'budget', 'room-later', 'restart-planned', 'notice-period']);

/** Its state is Skipped, but it only awaits its turn, so no sentence calls it that. */
function goesToPlan({ label, obstacles }: Obstructed): boolean {
  return label === 'skipped' && obstacles.every(({ code, who }) => who === 'nobody' && LATER_TURNS.has(code));
}

function isHeldBack({ label, obstacles }: Obstructed): boolean {
  return label === 'skipped' && obstacles.some(({ code }) => code === 'breaker-open');
}

/** Returns a headline such as `hv07 and hv09 are blocked`. */
export function nameWithState({ names, label }: Obstructed): string {
  const { is, are } = SECTIONS[label as ObstructedLabel];
  return `${formatList(names, 3)} ${names.length === 1 ? is : are}`;
}

export function obstructedSections(groups: readonly Obstructed[], now: EpochMs): ReportSection[] {
  return LABELS.map((label) => {
    const { key, state } = SECTIONS[label];
    const members = withLabel(groups, label);
    return {
      key,
      state,
      ...(members.some(goesToPlan) && { title: titleLaterTurns(members) }),
      ...listObstacleItems(members, now),
    };
  });
}

function titleLaterTurns(groups: readonly Obstructed[]): string {
  if (groups.every(awaitsRing)) return 'Waiting for their ring';
  return groups.every(goesToPlan) ? 'Planned for later' : 'Skipped, or planned for later';
}

/** An item for each group, and a summary if many hypervisors have the same cause. */
export function listObstacleItems(
  groups: readonly Obstructed[],
  now: EpochMs,
  toItem = obstructedItem,
): Pick<ReportSection, 'items' | 'summary'> {
  const items = groups.map((group) => toItem(group, now));
  const { common, others } = findCommonCauses(groups);
  if (common.length === 0) return { items };
  const summary = [
    ...others.map((group) => toItem(group, now)),
    ...common.map((cause) => causeItem(cause, now)),
  ];
  return { items, summary };
}

/** The hypervisors that have one cause in common, with only the obstacles of that cause. */
export interface CommonCause extends Obstructed {
  readonly groups: readonly Obstructed[];
}

/** A hypervisor counts for each of its causes. `others` are the groups that have a rare cause, too. */
export function findCommonCauses(groups: readonly Obstructed[]): {
  readonly common: CommonCause[];
  readonly others: Obstructed[];
} {
  const cases = groups.flatMap((group) => listDecisive(group).map((obstacle) => ({ group, obstacle })));
  const byCause = Map.groupBy(cases, ({ group, obstacle }) => `${group.label} ${causeKey(obstacle)}`);
  const causes = Array.from(byCause.values(), (alike): CommonCause => {
    const oldestFirst = alike.toSorted((a, b) => byAge(a.group.unpatchedSince, b.group.unpatchedSince));
    const members = [...new Set(oldestFirst.map(({ group }) => group))];
    const obstacles = oldestFirst.map(({ obstacle }) => obstacle);
    const hasPatched = !areAllUnpatched(members) || undefined;
    return {
      ...members[0]!,
      names: namesIn(members).toSorted(byName),
      obstacles,
      hasPatched,
      groups: members,
    };
  });
  const withRareCause = new Set(causes.filter((cause) => !isCommon(cause)).flatMap((cause) => cause.groups));
  return { common: causes.filter(isCommon), others: groups.filter((group) => withRareCause.has(group)) };
}

/** An obstacle that ends by itself does not matter beside one that somebody has to remove. */
function listDecisive({ obstacles }: Obstructed): readonly HypervisorObstacle[] {
  const lasting = obstacles.filter(({ who }) => who !== 'nobody');
  return lasting.length > 0 ? lasting : obstacles;
}

function causeKey(obstacle: HypervisorObstacle): string {
  const { code, who, restarts, sharedProblem, sharedCause } = obstacle;
  if (restarts !== undefined) return `restarts ${restarts.lacksRoom}`;
  return JSON.stringify([code, who, sharedProblem ?? sharedCause]);
}

/** A summary leaves the commands for single hypervisors to `why`, so it begins later if operators have to run them. */
function isCommon({ groups, names, obstacles }: CommonCause): boolean {
  const hasCommands = obstacles.some(({ who, actions }) => who === 'operator' && actions.length > 0);
  return groups.length > (hasCommands ? MAX_ITEMS_WITH_COMMANDS : MAX_ITEMS) || names.length > MAX_NAMES;
}

export function causeItem(cause: CommonCause, now: EpochMs): ReportItem {
  const { names, label, obstacles, groups } = cause;
  const [example] = groups[0]!.names;
  const actions = sharedByAll(obstacles.map((obstacle) => obstacle.actions)) ?? [
    { label: `To see what to do for ${example}`, command: `nightshift why ${example}` },
  ];
  const listAll = { label: 'To list all of them', command: `nightshift hypervisors --state ${label}` };
  return {
    subject: formatList(names, 3),
    code: obstacles[0]?.code,
    facts: { hypervisors: names, label },
    text: joinSentences([...describeCause(cause), needsSomebody(cause) ? describeAge(cause, now) : '']),
    actions: [...actions, { ...listAll, path: '/hypervisors' }],
  };
}

export function describeCause({ names, obstacles, groups }: CommonCause): ReportText[] {
  const first = obstacles[0]!;
  if (first.restarts !== undefined) return describeRestarts(names, obstacles);
  const nextStep = sharedByAll(obstacles.map((one) => one.sharedNextStep ?? one.nextStep));
  if (first.sharedProblem !== undefined)
    return [
      `${obstacles.length} servers on ${names.length} hypervisors ${first.sharedProblem}.`,
      nextStep ?? '',
    ];
  const cause = sharedByAll(obstacles.map((one) => one.sharedCause ?? one.cause));
  if (cause !== undefined && nextStep !== undefined) return [cause, nextStep];
  const intro = `These ${names.length} hypervisors have the same kind of obstacle. For example, on ${groups[0]!.names[0]}:`;
  return [reportText`${intro} ${first.cause}`, first.nextStep];
}

function sharedByAll<Value>(values: readonly Value[]): Value | undefined {
  return new Set(values.map((value) => JSON.stringify(value))).size === 1 ? values[0] : undefined;
}

function describeRestarts(names: readonly string[], obstacles: readonly HypervisorObstacle[]): ReportText[] {
  const restarts = obstacles.flatMap((one) => one.restarts ?? []).toSorted((a, b) => a.from - b.from);
  const total = (key: 'servers' | 'unnotified'): number => restarts.reduce((sum, one) => sum + one[key], 0);
  const { from } = restarts[0]!;
  const restarted = restarts.every((one) => one.from === from) ? 'restarted' : 'restarted, the first';
  const causes = new Set(
    restarts.map(({ lacksRoom }) =>
      lacksRoom
        ? 'there is too little room elsewhere'
        : `${total('servers') === 1 ? 'it' : 'they'} cannot be moved`,
    ),
  );
  return [
    reportText`${formatCount(total('servers'), 'server')} on ${formatCount(names.length, 'hypervisor')} will be ${restarted} after ${{ at: from }}, because ${[...causes].join(' or ')}.`,
    total('unnotified') === 0
      ? ''
      : `The notice for ${formatCount(total('unnotified'), 'server')} has yet to be delivered.`,
  ];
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

/** When the first owner's time is up. Undefined unless only owners who have been asked are in the way. */
export function findOwnersTime(group: Pick<Obstructed, 'obstacles'>): EpochMs | undefined {
  const lasting = group.obstacles.filter(({ who }) => who !== 'nobody');
  const times = lasting.flatMap(({ ownerHasUntil }) => ownerHasUntil ?? []);
  return times.length > 0 && times.length === lasting.length ? Math.min(...times) : undefined;
}

/** While owners have time, one line says enough. `why` has the causes and the owners' commands. */
export function waitingItem(group: Obstructed, now: EpochMs): ReportItem {
  const item = briefItem(group, now);
  const day = findOwnersTime(group);
  if (day === undefined) return item;
  const servers = new Set(
    group.obstacles.flatMap(({ ownerHasUntil, server }) => (ownerHasUntil && server?.name) || []),
  );
  const owners = servers.size === 1 ? `The owner of ${formatList([...servers])} has` : 'The owners have';
  return {
    ...item,
    text: reportText`${owners} until ${{ day }}. After that, an operator must act.`,
    actions: [],
  };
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
  group: Pick<Obstructed, 'names' | 'unpatchedSince' | 'hasPatched' | 'awaitNewSystem'>,
  now: EpochMs,
  noun = 'hypervisor',
): string {
  const days = daysUnpatched(group, now);
  if (days < 1) return '';
  const age = formatCount(days, 'day');
  const lack = group.hasPatched ? 'needed a reboot' : 'been unpatched';
  const state = group.awaitNewSystem ? 'been due for a new system' : lack;
  if (group.names.length === 1) return `The ${noun} has ${state} for ${age}.`;
  return `The ${noun}s have ${state} for up to ${age}.`;
}

/** The operator action that summarizes the whole installation. It uses the same data as the console's start page. */

import { formatCount } from '../../common/format.ts';
import { type WindowState, windowAt } from '../../common/time/window.ts';
import { formatPath } from '../../common/validation-messages.ts';
import { whyDisarmed } from '../arming/disarming.ts';
import type { Config } from '../config/read-config.ts';
import { eachNeed, type OperatorNeed } from '../console/needs.ts';
import { overviewReader } from '../console/overview.ts';
import { runLine } from '../console/parts/run-labels.ts';
import { isWaitingForPerson, type RunBrief } from '../engine/runs/runs.ts';
import { localDaemons } from '../installation/daemon-status.ts';
import { contributions, exampleJob } from '../module-api/contributions.ts';
import { formatText, joinSentences } from '../reports/text.ts';
import { defineAction } from './action.ts';
import { formatMode, runStateName } from './describe-runs.ts';
import { shortenStatus } from './shorten-status.ts';
import { type Status, StatusSchema } from './status-schema.ts';
import {
  type DisarmedRun,
  needItem,
  OVERVIEW,
  overviewItems,
  statusSections,
  withoutRepetitions,
} from './status-sections.ts';

type Need = Pick<
  OperatorNeed,
  'headline' | 'lines' | 'since' | 'run' | 'command' | 'item' | 'standsFor' | 'dismissal' | 'remedy'
>;

export const SHOW_STATUS = defineAction({
  id: 'status',
  route: [
    'GET',
    '/status',
    'Show whether work is frozen, the running daemons, the maintenance window, unfinished runs and what needs attention',
  ],
  result: StatusSchema,
  async run(_, context) {
    const { engine, config, now } = context;
    // Without the site's rules, what the modules say would be wrong.
    const modules = config.standIn?.isComplete === false ? [] : await contributions('overview');
    const overview = await overviewReader(engine, config, modules)();
    const { open, health } = overview;
    const needs = [...configurationNeeds(config), ...overview.needs];
    const { since, ...mode } = overview.mode;
    const parts = await Promise.all(modules.map(async (module) => module.status?.(context, overview) ?? []));
    const ofJobs = overview.summaries.map(({ title, text, signsOfLife = [] }) => ({
      subject: title,
      text: joinSentences([text, ...signsOfLife]),
    }));
    const factsOfJobs = overview.summaries.flatMap(({ facts }, i) => facts ?? [ofJobs[i]!]);
    const ofBusyJobs = overview.summaries
      .filter(({ isIdle }) => !isIdle)
      .map(({ title, text }) => ({ subject: title, text }));
    const ofModules = [{ key: OVERVIEW, items: ofJobs, summary: ofBusyJobs }, ...parts.flat()];
    const { current, next } = mainWindow(config, now) ?? {};
    const opening = current ?? next;
    // An open parent stands for its child runs, except for those that are queued for a worker.
    const isListed = (run: RunBrief) => !open.has(run.parent ?? '') || run.waiting?.code === 'worker';
    const runsThatAre = (state: string) =>
      [...open.values()]
        .filter(isListed)
        .filter((run) => runStateName(run) === state)
        .map((run) => ({ run: run.id, job: run.job, acting: run.acting, text: runLine(run) }));
    // A daemon cannot register while Redis has lost data or refuses writes. On this machine, it is seen anyway.
    const registered = engine.doubt === undefined ? await engine.daemons() : [];
    const status = {
      mode: { ...mode, ...(since && { since }) },
      dryRun: config.dryRun,
      daemons: Math.max(registered.length, localDaemons(config.stateDir).length),
      ...(opening && {
        window: {
          opensAt: opening.opensAt.toISOString(),
          startBy: opening.startBy.toISOString(),
          backBy: opening.backBy.toISOString(),
          isOpen: current !== undefined,
        },
      }),
      facts: [...factsOfJobs, ...overviewItems(parts.flat())].map(({ subject = '', text }) => ({
        label: subject,
        text: formatText(text, context.zone),
      })),
      running: [...runsThatAre('running'), ...runsThatAre('queued')],
      queued: runsThatAre('queued'),
      waiting: runsThatAre('waiting'),
      needs: eachNeed(needs).map((need) => describeNeed(need, context.zone)),
    };
    const items = withoutRepetitions(needs).map((need) => needItem(need, nextCommand(need)));
    const sections = statusSections(status, {
      needs: items,
      ofModules,
      faults: health.faults,
      disarmed: listDisarmed({ config, jobs: engine.jobs }, [...open.values()]),
      now,
      isWaitingForPeople: modules.some((module) => module.isWaitingForPeople?.(overview)),
    });
    const background = modules.flatMap(({ backgroundLines = [] }) => backgroundLines);
    return { ...status, sections: shortenStatus(sections, overview.summaries, background) };
  },
  description:
    'Shows whether anything needs attention, how far the work has come, and what is running. The daemons and the ' +
    'maintenance window are shown if they hold up work, and always with --json.',
  print: ({ mode, sections }, { zone, now }) => [
    { headline: mode.mode === '' ? '' : formatMode(mode, zone, now), sections },
  ],
});

/** Runs that only follow up on earlier work go on whatever the arming is, and those that wait for a person have their own item. */
function listDisarmed(site: Parameters<typeof whyDisarmed>[0], open: readonly RunBrief[]): DisarmedRun[] {
  return open.flatMap((run) => {
    const why = run.acting && !isWaitingForPerson(run) ? whyDisarmed(site, run) : undefined;
    if (why === undefined) return [];
    const { holdsIfDisarmed, followsUp } = site.jobs.get(run.job)?.job ?? {};
    if (holdsIfDisarmed) return { job: run.job, why, isHeld: true };
    const hasOpenParent = open.some(({ id }) => id === run.parent);
    return hasOpenParent || followsUp ? [] : { job: run.job, why, isHeld: false };
  });
}

/** The window of the main job, or else the first one. */
export function mainWindow({ windows, jobs, timezone }: Config, now: Date): WindowState | undefined {
  const window = windows[jobs[exampleJob()]?.window ?? ''] ?? Object.values(windows)[0];
  return window && windowAt(window, timezone, now);
}

function configurationNeeds({ standIn }: Config): Need[] {
  if (standIn === undefined) return [];
  const { faults, isComplete } = standIn;
  const errors = faults
    .slice(0, 1)
    .map(({ line, path, message }) =>
      [line && `Line ${line}`, formatPath(path), message].filter(Boolean).join(': '),
    );
  const shown = isComplete
    ? 'This status uses the settings that a daemon last ran with.'
    : 'This status shows only the daemons and the runs.';
  return [
    {
      headline: `The configuration has ${formatCount(faults.length, 'error')}`,
      lines: [...errors, 'No daemon can start or reload until it is corrected.', shown],
      command: 'nightshift check-config',
    },
  ];
}

function nextCommand({ command, run }: Need): string | undefined {
  return command ?? (run && `nightshift show ${run}`);
}

function describeNeed(need: Need, zone: string): Status['needs'][number] {
  const { headline, lines, since, run } = need;
  const next = nextCommand(need);
  return {
    headline,
    lines: lines.map((line) => formatText(line, zone)),
    ...(since && { since }),
    ...(run && { run }),
    ...(next && { command: next }),
  };
}

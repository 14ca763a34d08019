/** What the page of a reboot's run shows: its phases, the servers that it moved, and the checks after the reboot. */

import { formatCount, formatList } from '../../../common/format.ts';
import { shortName } from '../../../common/names.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import { toIso } from '../../../common/time/instant.ts';
import type { RunSections } from '../../../core/console/console-module.ts';
import {
  type Badge,
  badge,
  capitalised,
  captioned,
  card,
  itemList,
  shortened,
  table,
} from '../../../core/console/parts/blocks.ts';
import { type Html, type HtmlContent, html } from '../../../core/console/parts/html.ts';
import { icon, type Tone } from '../../../core/console/parts/icons.ts';
import { clockTime, timeBetween } from '../../../core/console/parts/times.ts';
import type { Visit } from '../../../core/console/visit.ts';
import type { JournalEntry } from '../../../core/engine/job.ts';
import { isOver, type RunDetails } from '../../../core/engine/runs/runs.ts';
import { listPrecautions, type Precaution } from '../actions/why/precautions.ts';
import { type RebootStory, rebootStory } from '../reboot/reboot-story.ts';
import { hasMoved } from '../tables/journaled-moves.ts';
import { nightOf, type Phase, type PhaseName } from '../tables/nights.ts';
import { nightLink } from './links.ts';
import { movesCard } from './moves-card.ts';

const PHASE_TONES: Readonly<Record<Phase['state'], Tone>> = {
  done: 'done',
  running: 'running',
  failed: 'failed',
  pending: 'next',
  skipped: 'skipped',
};

/** By the name of a check: its label, and the sentence that is shown instead of its terse evidence if it has passed. */
const CHECK_TEXTS = new Map<string, readonly [label: string, describePassed: (observed: string) => string]>([
  ['answers', ['SSH', () => 'The host answers over SSH.']],
  ['new boot', ['New boot', () => 'The boot ID has changed.']],
  ['kernel', ['Kernel', (kernel) => `The host is running ${kernel}.`]],
  ['same service', ['Service identity', () => 'Nova has the same compute service as before.']],
  ['same hypervisor', ['Hypervisor identity', () => 'Nova sees the same hypervisor as before.']],
  ['heartbeat', ['Heartbeat', () => 'The compute service has reported twice since the reboot.']],
  ['service up', ['Compute service', () => 'Nova shows the compute service as up.']],
]);

const PRECAUTION_BADGES: Readonly<Record<Precaution['state'], Badge>> = {
  'in place': { tone: 'waits', word: 'Not ended' },
  undone: { tone: 'done', word: 'Ended' },
  kept: { tone: 'done', word: 'Done' },
  failed: { tone: 'failed', word: 'Failed' },
};

export async function rebootSections(
  visit: Visit,
  run: RunDetails,
  journal: readonly JournalEntry[],
): Promise<RunSections> {
  const story = rebootStory(journal, { hasRunEnded: isOver(run.state) });
  const { disable, drain } = story.phases;
  if (disable.from === undefined) return {};
  return {
    trail: drain.from === undefined ? undefined : nightLink(nightOf(drain.from, visit.zone)),
    wide: [phasesCard(visit, story), movesCard(visit, story.moves)],
    main: checksCard(story),
    side: precautionsCard(visit, listPrecautions(journal)),
  };
}

function phasesCard({ zone }: Visit, story: RebootStory): Html {
  const names = ['disable', 'drain', 'reboot', 'checks', 'enable'] as const;
  const items = names.map((name) => {
    const { state, from, to } = story.phases[name];
    const took = timeBetween(from, to);
    return html`<li class="is-${state}">
      <h2>${icon(PHASE_TONES[state])}${capitalised(name)}<span class="unseen">: ${state}</span></h2>
      ${from !== undefined && html`<p>${clockTime(toIso(from), zone)}${took && ` · ${took}`}</p>`}
      <p class="quiet">${describePhase(name, story)}</p>
    </li>`;
  });
  return html`<section class="card" aria-label="Phases"><ol class="stepper">${items}</ol></section>`;
}

function describePhase(name: PhaseName, story: RebootStory): string | undefined {
  const { state } = story.phases[name];
  if (state === 'pending') return undefined;
  if (state === 'skipped')
    return name === 'enable' ? 'This run did not enable the hypervisor.' : 'This phase did not run.';
  const failed = story.checks.filter(({ ok }) => !ok).map((check) => check.name);
  const texts = {
    disable: {
      done: 'Nova stopped placing new servers here.',
      running: 'Nova is disabling the hypervisor.',
      failed: 'The hypervisor could not be disabled.',
    },
    drain: {
      done: describeDrain(story),
      running: describeDrain(story),
      failed: 'The drain was not completed.',
    },
    reboot: {
      done: 'The hypervisor came back.',
      running: 'Nightshift is waiting for the hypervisor to come back and pass its checks.',
      failed: 'The reboot was not completed.',
    },
    checks: {
      done: `All ${story.checks.length} checks passed.`,
      running: 'The checks start as soon as the hypervisor answers.',
      failed:
        failed.length === 0
          ? 'The checks did not pass.'
          : `The ${formatList(failed, 3)} ${failed.length === 1 ? 'check' : 'checks'} failed.`,
    },
    enable: {
      done: 'Nova can place servers here again.',
      running: 'Nova is enabling the hypervisor.',
      failed: 'The hypervisor was not enabled.',
    },
  };
  return texts[name][state];
}

function describeDrain({ moves, phases }: RebootStory): string {
  const moved = moves.filter(({ outcome }) => hasMoved(outcome));
  const stopped = moves.filter(({ outcome }) => outcome === 'stopped').length;
  const cold = moves.filter(({ outcome }) => outcome === 'cold').length;
  if (phases.drain.state === 'running')
    return moves.length === 0
      ? 'Nightshift is looking for running servers.'
      : `${moved.length} of ${moves.length} servers have been migrated.`;
  const targets = [...new Set(moved.flatMap(({ destination }) => destination ?? []))].map(shortName);
  const sentences = [
    moved.length > 0 &&
      `${formatCount(moved.length, 'server was', 'servers were')} migrated${targets.length > 0 ? ` to ${formatList(targets, 3)}` : ''}.`,
    cold > 0 && `${formatCount(cold, 'server was', 'servers were')} restarted by a cold migration.`,
    stopped > 0 && `${formatCount(stopped, 'server was', 'servers were')} shut down.`,
  ];
  return sentences.filter(Boolean).join(' ') || 'No running server had to be migrated.';
}

/** What the run has changed in other systems for the downtime, such as an alert silence. */
function precautionsCard({ zone }: Visit, precautions: readonly Precaution[]): HtmlContent {
  const items = precautions.map(({ title, state, from, to, why = '' }) => {
    const { tone, word } = PRECAUTION_BADGES[state];
    const times = to
      ? `It was in place from ${clockTime(from, zone)} to ${clockTime(to, zone)}.`
      : `This started at ${clockTime(from, zone)}.`;
    return { name: title, tone, aside: word, detail: asSentence(shortened(why)) || times };
  });
  return items.length > 0 && card('Also handled', itemList(items));
}

function checksCard({ checks }: RebootStory): HtmlContent {
  const passed = checks.filter(({ ok }) => ok).length;
  const rows = checks.map(checkRow);
  return (
    rows.length > 0 &&
    card(
      captioned('Checks after the reboot', `${passed} of ${checks.length} passed`),
      html`<div class="tight checklist">${table(['Check', 'State', 'Details'], rows)}</div>`,
    )
  );
}

function checkRow({ name, ok, saw: observed }: RebootStory['checks'][number]): HtmlContent[] {
  const [label = capitalised(name), describePassed] = CHECK_TEXTS.get(name) ?? [];
  const evidence = shortened(observed, 600);
  if (!ok) return [label, badge({ tone: 'failed', word: 'failed' }), asSentence(evidence)];
  return [label, badge({ tone: 'done', word: 'passed' }), describePassed?.(observed) ?? evidence];
}

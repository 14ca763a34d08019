/** The card that shows how far each update has come on each kind of hypervisor, and what it is waiting for. */

import { asSentence } from '../../../common/text/sentence.ts';
import { confirmButton } from '../../../core/console/parts/actions.ts';
import {
  badge,
  buttons,
  captioned,
  card,
  link,
  shortened,
  table,
  withDetail,
} from '../../../core/console/parts/blocks.ts';
import { type HtmlContent, html } from '../../../core/console/parts/html.ts';
import { withQuery } from '../../../core/console/parts/links.ts';
import { when } from '../../../core/console/parts/times.ts';
import type { Visit } from '../../../core/console/visit.ts';
import type { Tone } from '../../../core/reports/verdicts.ts';
import { kernelOfBreaker } from '../names/breakers.ts';
import { systemOfVersion } from '../names/stand-ins.ts';
import { describeVersion } from '../names/update.ts';
import { campaignWork, WORDS } from '../names/work.ts';
import { labelStoredKind } from '../outlook/fleet/kind-labels.ts';
import { describeReinstallation } from '../outlook/fleet/reinstallation.ts';
import { type KindProgress, STATE_LABELS } from '../outlook/fleet/rollouts.ts';
import { describeWayBack } from '../outlook/fleet/way-back.ts';
import { listRejectedKernels } from '../tables/bad-kernels.ts';
import { kernelBreaker } from '../tables/reboot-breakers.ts';

const TONES: Readonly<Record<KindProgress['state'], Tone>> = {
  stopped: 'failed',
  'on trial': 'running',
  waiting: 'waits',
  tried: 'done',
};

/** The start page leaves out an update that has not begun, or that only failed hypervisors still lack. */
export function activeRolloutCard(visit: Visit): HtmlContent {
  const { rollouts = [], hypervisors } = visit.overview;
  const hasWorkLeft = hypervisors.some(({ state, patched }) => !patched && state !== 'failed');
  if (hypervisors.some(({ newSystem }) => newSystem !== undefined)) return rolloutCard(visit);
  const isUnderWay = hasWorkLeft && rollouts.some(({ state }) => state !== 'waiting');
  return (isUnderWay || describeWayBack(visit.overview) !== undefined) && rolloutCard(visit);
}

export function rolloutCard(visit: Visit): HtmlContent {
  const { rollouts = [], observed } = visit.overview;
  const wayBack = describeWayBack(visit.overview);
  const system = describeReinstallation(visit.overview);
  if (rollouts.length === 0 && wayBack === undefined && system === undefined) return undefined;
  const rows = rollouts.map((row) => {
    const { kind, update, hosts, running, state, stop } = row;
    const word = stop?.rejected ? 'rejected' : STATE_LABELS[state];
    return [
      withDetail(
        link(withQuery('/hypervisors', { kind }), labelStoredKind(kind, observed)),
        describeVersion(update),
      ),
      withDetail(
        badge({ tone: TONES[state], word: running === hosts && state === 'tried' ? 'done' : word }),
        explain(row),
      ),
      `${running} of ${hosts}`,
      describeNext(visit, row),
      listButtons(visit, row),
    ];
  });
  return card(rows.length > 0 ? captioned('Rollout', 'One row for each kind of hypervisor') : 'Rollout', [
    wayBack &&
      html`<div class="body section"><p>${wayBack}</p>${buttons(listRejected(visit).map((kernel) => undoButton(visit, kernel)))}</div>`,
    system && html`<div class="body section"><p><strong>${system.to}</strong>: ${system.text}</p></div>`,
    rows.length > 0 && table(['Kind', 'State', 'Updated', 'Next', 'Actions'], rows),
  ]);
}

function listRejected({ overview }: Visit): string[] {
  return listRejectedKernels(overview.observed.values().next().value?.breakers ?? {});
}

function undoButton(visit: Visit, kernel: string): HtmlContent {
  const subject = { name: kernelBreaker(kernel) };
  return confirmButton(visit, { form: 'reset-breaker', label: `Undo the rejection of ${kernel}`, subject });
}

function explain({ state, stop, triedAt, hosts, running }: KindProgress): string {
  if (stop !== undefined) return shortened(asSentence(stop.why));
  if (state === 'waiting') return 'No host of this kind has the update yet.';
  if (state === 'tried')
    return running === hosts ? '' : 'The first hosts are running it well, so the others may follow.';
  return triedAt === undefined
    ? 'The first hosts have yet to pass their checks and run servers.'
    : 'Nightshift is watching the servers on the first hosts.';
}

function describeNext(visit: Visit, row: KindProgress): HtmlContent {
  const { kind, update, stop, triedAt, hosts, running } = row;
  if (stop?.rejected) return 'A newer kernel';
  if (stop !== undefined) return stop.causes ? 'A repair, or your decision' : 'Your decision';
  if (running === hosts) return undefined;
  const { hypervisors, observed } = visit.overview;
  const system = systemOfVersion(update);
  const dates = hypervisors.flatMap(
    ({ name, newSystem, plannedFor }) =>
      (observed.get(name)?.seen.kind === kind && newSystem === system && plannedFor) || [],
  );
  const work = WORDS[campaignWork(system)].noun;
  return withDetail(
    dates.length === 0 ? `No ${work} has a date yet` : `A ${work} by ${when(Math.min(...dates), visit)}`,
    triedAt !== undefined && `The trial ends ${when(triedAt, visit)}`,
  );
}

function listButtons(visit: Visit, { breaker: name, stop }: KindProgress): HtmlContent {
  if (name === undefined || stop?.rejected) return undefined;
  const kernel = kernelOfBreaker(name);
  return buttons(
    kernel && confirmButton(visit, { form: 'go-back', label: 'Go back', subject: { kernel } }),
    confirmButton(visit, { form: 'reset-breaker', label: 'Reset', subject: { name } }),
  );
}

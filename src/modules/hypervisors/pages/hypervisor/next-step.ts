/** What will happen to a hypervisor next, or what an operator has to do, according to its present state. */

import { pausedSchedules } from '../../../../core/actions/schedules.ts';
import { eachNeed } from '../../../../core/console/needs.ts';
import { formPath, mayChange } from '../../../../core/console/parts/actions.ts';
import { link } from '../../../../core/console/parts/blocks.ts';
import type { FormLink } from '../../../../core/console/parts/form-values.ts';
import { type Html, type HtmlContent, html } from '../../../../core/console/parts/html.ts';
import { pathTo } from '../../../../core/console/parts/links.ts';
import { when } from '../../../../core/console/parts/times.ts';
import type { Visit } from '../../../../core/console/visit.ts';
import { formatText } from '../../../../core/reports/text.ts';
import { CAMPAIGN_JOB, DRAIN_JOB } from '../../names/jobs.ts';
import { hostMaintenanceWork, WORDS } from '../../names/work.ts';
import { hasOnlyDryRuns } from '../../options/timetable.ts';
import type { HypervisorStatus } from '../../outlook/fleet/hypervisor-status.ts';
import type { TonightsPlan } from '../../outlook/fleet/tonight.ts';
import { returnCommand } from '../../tables/hand-back.ts';
import { isLeftErased } from '../../tables/reboots.ts';
import { readMoreAction } from '../obstacle-manual.ts';

/** Returns a function that gives the next step for one or more hypervisors in the same state. */
export async function readNextSteps(visit: Visit): Promise<(status: HypervisorStatus) => HtmlContent> {
  const campaignStart = await describeNextCampaign(visit);
  return (status) => {
    const nextCampaign = html`${campaignStart}${describeTurn(visit.overview.tonight, status.name)}`;
    return doObstaclesGiveNextStep(status)
      ? stepByObstacles(visit, status, nextCampaign)
      : stepByState(visit, status, nextCampaign);
  };
}

/** A failure and a maintenance are obstacles too, but the console has forms for them. */
export function doObstaclesGiveNextStep({ obstacles, label }: HypervisorStatus): boolean {
  return obstacles.length > 0 && label !== 'failed' && label !== 'in-maintenance';
}

function stepByObstacles({ zone }: Visit, { obstacles }: HypervisorStatus, nextCampaign: Html): HtmlContent {
  const steps = new Set(obstacles.map(({ nextStep }) => formatText(nextStep, zone)));
  const readMore = readMoreAction(obstacles[0]?.code);
  return html`${[...steps].join(' ')} ${nextCampaign} ${link(readMore.path, readMore.label)}`;
}

function stepByState(
  visit: Visit,
  { name, label, run: runId = '' }: HypervisorStatus,
  nextCampaign: Html,
): HtmlContent {
  switch (label) {
    case 'failed':
      return stepAfterFailure(visit, name, runId);
    case 'down':
      return 'Find out why the compute service is not reporting to Nova.';
    case 'in-progress':
      return html`Wait for ${link(pathTo('runs', runId), 'the current run')} to finish.`;
    case 'in-maintenance':
      if (isBeingRetired(visit, name))
        return 'Once it is ready, switch it off and delete its compute service.';
      return html`${endMaintenanceLink(visit, name, 'End')} when the work is done.`;
    case 'disabled':
      return 'Enable it in Nova when it is ready for service.';
    case 'skipped':
      return 'Jobs will skip it until the claim ends.';
    case 'needs-update':
      return html`Install its updates, or set the option <code>install</code> of the campaign. ${nextCampaign}`;
    case 'blocked':
    case 'unknown':
    case 'needs-reboot':
      return nextCampaign;
    case 'rebooted':
    case 'up-to-date':
      return 'No reboot is needed any more.';
  }
}

function stepAfterFailure(visit: Visit, name: string, runId: string): HtmlContent {
  const { observed, needs } = visit.overview;
  if (isBeingRetired(visit, name)) return 'Fix the cause. The retirement then goes on by itself.';
  if (observed.get(name)?.maintenance !== undefined)
    return html`Fix the cause, then ${endMaintenanceLink(visit, name, 'end')}.`;
  const canResume = eachNeed(needs).some(
    (need) => need.run === runId && need.forms.some(({ form }) => form === 'resume'),
  );
  const record = observed.get(name)?.reboot;
  if (record !== undefined && isLeftErased(record) && (record.isCancelled || !canResume))
    return html`Fix the cause, then run <code>${returnCommand(name)}</code>.`;
  if (!canResume) return 'Fix the cause, then enable the hypervisor in Nova.';
  return html`Fix the cause, then ${formLink(visit, { form: 'resume', label: 'resume the run', subject: { run: runId } })}.`;
}

function isBeingRetired({ overview }: Visit, name: string): boolean {
  return overview.observed.get(name)?.maintenance?.isRetirement === true;
}

function endMaintenanceLink(visit: Visit, hypervisor: string, verb: string): HtmlContent {
  const maintenance = visit.overview.observed.get(hypervisor)?.maintenance ?? { from: null };
  const label = `${verb} the ${WORDS[hostMaintenanceWork(maintenance)].noun}`;
  return formLink(visit, { form: 'undrain', label, subject: { hypervisor, job: DRAIN_JOB } });
}

/** Says whether the next campaign includes the hypervisor, if that is known. */
function describeTurn(tonight: TonightsPlan, name: string): string {
  if (tonight.kind !== 'run' || tonight.start === undefined || tonight.undated.includes(name)) return '';
  const isPlanned = tonight.hypervisors.some((planned) => planned.name === name);
  return ` It ${isPlanned ? 'should include' : 'will probably not include'} this hypervisor.`;
}

async function describeNextCampaign({ engine, control, zone, overview }: Visit): Promise<HtmlContent> {
  const isFrozen = overview.mode.mode !== '';
  if (isFrozen) return 'No campaign reboots anything until the freeze is lifted.';
  const now = engine.clock.now();
  const campaignLink = (text: string): HtmlContent => link(pathTo('jobs', CAMPAIGN_JOB), text);
  const next = engine.cron.forecast(now, 1).find(({ job }) => job === CAMPAIGN_JOB);
  if (next === undefined) return 'No campaign is scheduled, so you have to start one yourself.';
  const isPaused = (await pausedSchedules(control, now)).some(
    ({ job, until }) => job === CAMPAIGN_JOB && (until === undefined || next.at < until),
  );
  if (isPaused) return html`The schedule of ${campaignLink('the campaign')} is paused.`;
  // Tonight's plan knows the first start within the window. An earlier run does nothing.
  const startInWindow = overview.tonight.kind === 'run' ? overview.tonight.start : undefined;
  return html`The ${campaignLink('next campaign')} starts ${when(startInWindow ?? next.at, { now, zone })}${hasOnlyDryRuns(overview.campaignTimetable) && ', but only as a dry run'}.`;
}

/** Words in a sentence that open a confirmation. They are plain text for people who may not use it. */
function formLink(visit: Visit, target: FormLink): HtmlContent {
  return mayChange(visit, target.subject)
    ? html`<a href="${formPath(visit, target)}" data-ask>${target.label}</a>`
    : target.label;
}

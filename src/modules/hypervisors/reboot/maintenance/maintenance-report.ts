/** What operators read about a maintenance on demand: its preview, its status and its reminder. */

import { formatCount, formatEstimate } from '../../../../common/format.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import { type EpochMs, toIso } from '../../../../common/time/instant.ts';
import { withQuery } from '../../../../core/console/parts/links.ts';
import type { ReportAction, ReportSection, StructuredReport } from '../../../../core/reports/report.ts';
import { createSheet } from '../../../../core/reports/sheet.ts';
import { formatText, type ReportText, reportText, toSentences } from '../../../../core/reports/text.ts';
import { type DrainEffect, EFFECTS } from '../../drain/drain-effects.ts';
import { type ImageRisk } from '../../harm/trial/image-trial.ts';
import { type DataFinding, describeData } from '../../names/data-finding.ts';
import { DRAIN_JOB } from '../../names/jobs.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import { type DetectedRole, formatRoles } from '../../names/roles.ts';
import { formatStaying } from '../../outlook/maintenances/describe-maintenance.ts';
import type { HostMaintenance } from '../../tables/maintenances.ts';

interface Preview {
  readonly effects: readonly DrainEffect[];
  readonly drainSeconds: number;
  readonly commands: readonly string[];
  readonly roles?: readonly DetectedRole[] | undefined;
  readonly imageRisk?: ImageRisk | undefined;
  readonly dataLeft?: readonly DataFinding[] | undefined;
}

/** The table of a report; none for an empty hypervisor. */
function tabulateEffects(effects: readonly DrainEffect[]) {
  const rows = effects.map(({ server, project, ramGb, effect }) => [server, project, ramGb, effect]);
  if (rows.length === 0) return undefined;
  return createSheet({ server: 'server', project: 'project', gib: 'GiB', effect: 'effect' }, rows);
}

export function describePreview(
  { hypervisor, until }: HostMaintenance,
  { effects, drainSeconds, commands, roles = [], imageRisk, dataLeft }: Preview,
): StructuredReport {
  return {
    headline: describeSize(hypervisor, { effects, drainSeconds }),
    sheet: tabulateEffects(effects),
    sections: [
      ...(imageRisk ? [{ key: 'image', text: warnOfImage(imageRisk) }] : []),
      ...warnOfData(dataLeft?.map(describeData)),
      { key: 'roles', text: roles.length === 0 ? '' : `Host roles: ${formatRoles(roles)}.` },
      {
        key: 'commands',
        title: 'Commands to run after the drain',
        items: commands.map((text) => ({ text })),
      },
      {
        key: 'end',
        text: reportText`The hypervisor will stay disabled until ${describeEnd(until)}. It will then be checked and enabled.`,
      },
    ],
  };
}

function describeSize(
  name: string,
  { effects, drainSeconds }: Pick<Preview, 'effects' | 'drainSeconds'>,
): string {
  const time = drainSeconds === 0 ? '' : ` Draining it will take ${formatEstimate(drainSeconds * 1000)}.`;
  return `${name} has ${formatCount(effects.length, 'server')}.${time}`;
}

/** The preview as one paragraph, for a job that drains many hypervisors. It names the servers that do not move live. */
export function summarizePreview(name: string, preview: Omit<Preview, 'commands'>): string {
  const { effects, imageRisk, dataLeft = [] } = preview;
  return [
    describeSize(name, preview),
    ...effects
      .filter(({ effect }) => effect !== EFFECTS.live)
      .map(({ server, effect }) => `${server} ${effect}.`),
    ...(imageRisk ? [warnOfImage(imageRisk)] : []),
    ...dataLeft.map((finding) => asSentence(describeData(finding))),
  ].join(' ');
}

function warnOfData(dataLeft: readonly string[] = []): ReportSection[] {
  if (dataLeft.length === 0) return [];
  const items = dataLeft.map((text) => ({ text: asSentence(text) }));
  return [{ key: 'data', title: 'Before you erase its disks', items }];
}

function warnOfImage({ kind, version }: ImageRisk): string {
  const warning = `Warning: each server that is moved or started gets ${version} from its new host`;
  return kind === 'stopped'
    ? `${warning}, and that version is stopped because it may harm guests. If the drain can wait, deploy another image first.`
    : `${warning}, and that version has not finished its trial.`;
}

export function describeRefusedDrain(
  name: string,
  why: string,
  effects: readonly DrainEffect[],
): StructuredReport {
  return {
    headline: `${name} cannot be drained. ${asSentence(why)}`,
    sheet: tabulateEffects(effects),
    sections: [],
  };
}

/** The status of a hypervisor that is drained, and what can be done next. */
export function describeMaintenance(maintenance: HostMaintenance, zone: string): StructuredReport {
  const { by, reason, staying } = maintenance;
  const facts = [`It was drained by ${by}: "${reason}"`, formatStaying(staying)];
  const origin = toSentences(...facts.filter((fact) => fact !== undefined));
  return {
    headline: formatText(describeState(maintenance), zone),
    sections: [{ key: 'summary', text: origin }, ...warnOfData(maintenance.dataLeft), nextSteps(maintenance)],
  };
}

function describeState({ hypervisor, state, until, staying = [] }: HostMaintenance): ReportText {
  const drained =
    staying.length === 0 ? 'drained' : `drained except for ${formatCount(staying.length, 'stopped server')}`;
  if (state === 'running commands')
    return `${hypervisor} is ${drained}, and the maintenance commands are running.`;
  if (state === 'checking') return `${hypervisor} is being checked before it is enabled.`;
  if (state === NEEDS_ATTENTION && until === null) return `${hypervisor} needs attention and stays disabled.`;
  const condition = state === NEEDS_ATTENTION ? 'needs attention' : `is ${drained}`;
  return reportText`${hypervisor} ${condition} and stays disabled until ${describeEnd(until)}.`;
}

function nextSteps({ hypervisor, name, state, until, problem }: HostMaintenance): ReportSection {
  if (state === 'running commands' || state === 'checking') return { key: 'next' };
  const undrain = (label: string, flags = ''): ReportAction => ({
    label,
    command: `nightshift undrain ${hypervisor}${flags}`,
    path: withQuery('/do/undrain', { hypervisor, job: DRAIN_JOB }),
  });
  const end = undrain('Check and enable it now');
  const changeEnd: ReportAction = {
    label: 'Change the end time',
    command: `nightshift undrain ${name} --at TIME`,
    path: withQuery('/do/maintenance-end', { hypervisor: name, job: DRAIN_JOB }),
  };
  if (state !== NEEDS_ATTENTION) return { key: 'next', items: [{ text: '', actions: [end, changeEnd] }] };
  const accept = undrain('Accept changed devices or units', ' --accept-changes');
  const item = { text: toSentences(problem ?? ''), actions: until === null ? [end, accept] : [end] };
  return { key: 'attention', state, items: [item] };
}

export function describeReminder(maintenance: HostMaintenance, zone: string): StructuredReport {
  const { hypervisor, until } = maintenance;
  return {
    ...describeMaintenance(maintenance, zone),
    headline: `Reminder: ${hypervisor} will be checked and enabled on ${formatText(describeEnd(until), zone)}.`,
  };
}

function describeEnd(until: EpochMs | null): ReportText {
  return until === null ? 'the commands have finished' : [{ at: toIso(until) }];
}

/** Takes the place of the failure, once the hypervisor passes the checks that it had failed. */
export function describeRecovery(name: string, { wasAway }: { readonly wasAway: boolean }): string {
  const change = wasAway
    ? 'was too late for its checks, but is answering again and passes them'
    : 'failed its checks, but passes them now';
  return `the hypervisor ${change}. It stays disabled in case somebody is still working on it. Once it is ready, run: nightshift undrain ${name}`;
}

/** The subject of a mail about a drained hypervisor. */
export function summarizeMaintenance(
  { hypervisor, state, until, staying = [] }: HostMaintenance,
  zone: string,
): string {
  if (state === NEEDS_ATTENTION) return `${hypervisor} needs attention and stays disabled`;
  if (staying.length > 0)
    return `${hypervisor} is drained except for ${formatCount(staying.length, 'stopped server')}`;
  return `${hypervisor} is drained until ${formatText(describeEnd(until), zone)}`;
}

export function summarizeReminder({ hypervisor, until }: HostMaintenance, zone: string): string {
  return `Reminder: ${hypervisor} will be enabled on ${formatText(describeEnd(until), zone)}`;
}

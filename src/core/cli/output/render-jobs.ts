/** Formats jobs and their options as lines for people. */

import type { z } from 'zod';
import { type Armed, formatArmed } from '../../../common/dry-run.ts';
import { arrange, type Layout } from '../../../common/settings-layout.ts';
import { toSingleLine } from '../../../common/text/strip-control-chars.ts';
import { formatFailing } from '../../actions/describe-runs.ts';
import { jsonSchemaOf } from '../../actions/job-options.ts';
import { formatSchedules } from '../../config/job-schedules.ts';
import type { JobConfig } from '../../config/schemas/jobs.ts';
import type { JobHealth } from '../../engine/open-failures.ts';
import { renderRows } from '../../reports/text-table.ts';
import { truncate } from '../../reports/text-width.ts';
import { renderFacts, type View } from './render-runs.ts';

interface JobRow extends Pick<JobConfig, 'schedule' | 'schedules'> {
  readonly name: string;
  readonly summary: string;
  readonly armed: Armed;
  readonly hasNoDryRun?: boolean | undefined;
  readonly window?: string | undefined;
  readonly health?: JobHealth | undefined;
}

/** An option of a job. */
export interface JobOption {
  readonly name: string;
  /** `whole number`, `list or text`, or the allowed values. */
  readonly form: string;
  readonly required: boolean;
  readonly default?: unknown;
  readonly about: string;
}

export interface JobsView extends Pick<View, 'zone' | 'width'> {
  readonly dryRun: boolean;
}

/** All jobs and where each is armed. The scheduled ones come first, and then those that are armed. */
export function renderJobs(jobs: readonly JobRow[], { dryRun, width, zone }: JobsView): string[] {
  const rankOf = (job: JobRow): number => (formatSchedules(job) ? 0 : 2) + (job.armed === false ? 1 : 0);
  const sorted = jobs.toSorted((a, b) => rankOf(a) - rankOf(b));
  const rows = sorted.map(({ name, summary, window, ...job }) => [
    name,
    formatArming(job),
    formatSchedules(job) ?? null,
    window ?? null,
    summary,
  ]);
  const table = renderRows({ columns: ['job', 'armed', 'schedule', 'window', 'description'], rows }, width);
  const failing = jobs.flatMap(({ name, health }) =>
    health?.state === 'failing' ? [[name, formatFailing(health, zone)] as const] : [],
  );
  return [
    ...table,
    ...(failing.length === 0 ? [] : ['', 'Failing', ...renderFacts(failing)]),
    ...(dryRun ? ['', DRY_RUN] : []),
  ];
}

/** One job with its options, the common ones first. */
export function renderJob(
  { name, summary, window, health, takes, ...job }: JobRow & { readonly takes: readonly JobOption[] },
  { dryRun, width, zone }: JobsView,
  layout?: Layout,
): string[] {
  const schedule = formatSchedules(job);
  const facts: (readonly [string, string] | undefined)[] = [
    ['armed', formatArming(job)],
    dryRun
      ? ['dry run', 'the configuration has dryRun: true, so nothing is changed even if jobs are armed']
      : undefined,
    schedule === undefined ? undefined : ['schedule', schedule],
    window === undefined ? undefined : ['window', window],
    health?.state === 'failing' ? ['fails', formatFailing(health, zone)] : undefined,
  ];
  const { common, subjects } = arrange(takes, layout);
  const table = (options: readonly JobOption[]) => {
    const rows = options.map((option) => [option.name, formatDefault(option), option.about]);
    return renderRows({ columns: ['option', 'default', 'description'], rows }, width);
  };
  return [
    toSingleLine(`${name}: ${summary}`),
    ...renderFacts(facts.filter((fact) => fact !== undefined)),
    '',
    ...(subjects.length === 0 ? [] : ['Common settings']),
    ...(takes.length === 0 ? ['This job has no options.'] : table(common)),
    ...subjects.flatMap(([title, options]) => ['', toSingleLine(title), ...table(options)]),
  ];
}

/** The options in a job's schema, as people type them. */
export function optionsOf(schema: z.ZodType): JobOption[] {
  const { properties = {}, required = [] } = jsonSchemaOf(schema);
  return Object.entries(properties).map(([name, property]) => {
    const about = typeof property === 'object' ? property : {};
    return {
      name,
      form: formatForm(about),
      required: required.includes(name),
      ...('default' in about ? { default: about.default } : {}),
      about: about.description ?? '',
    };
  });
}

const DEFAULT_WIDTH = 28;

const DRY_RUN = 'The configuration has dryRun: true, so nothing is changed even if jobs are armed.';

function formatArming({ armed, hasNoDryRun }: Pick<JobRow, 'armed' | 'hasNoDryRun'>): string {
  if (hasNoDryRun) return 'not needed';
  if (typeof armed !== 'boolean') return `only ${formatArmed(armed)}`;
  return armed ? 'yes' : 'dry run only';
}

/** The default value, shortened: it may be a whole script. */
function formatDefault(option: JobOption): string | number | null {
  if (option.required) return `${option.form}, required`;
  const value = option.default;
  if (value === undefined) return null;
  return truncate(toSingleLine(typeof value === 'string' ? value : JSON.stringify(value)), DEFAULT_WIDTH);
}

function formatForm({ type, enum: words, anyOf }: z.core.JSONSchema.JSONSchema): string {
  if (words !== undefined) return words.join(' | ');
  if (anyOf !== undefined) return anyOf.map(formatForm).join(' or ');
  return typeof type === 'string' ? (FORMS[type] ?? type) : 'anything';
}

const FORMS: Readonly<Record<string, string>> = {
  integer: 'whole number',
  string: 'text',
  boolean: 'true or false',
  array: 'list',
  object: 'mapping',
};

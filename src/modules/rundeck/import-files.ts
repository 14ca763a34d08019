/** The files that an import writes, and its report. */
import { Document, isScalar, visit } from 'yaml';
import { formatCount } from '../../common/format.ts';
import { toSingleLine } from '../../common/text/strip-control-chars.ts';
import type { ImportedJob } from './convert-jobs.ts';

/** In a subfolder, so that they are not taken for jobs. */
export const SETTINGS_FILE = 'import/settings.yaml';
export const REPORT_FILE = 'import/report.txt';

export interface SkippedFile {
  readonly file: string;
  readonly why: string;
}

/** Contents by path. */
export function importFiles(
  jobs: readonly ImportedJob[],
  skipped: readonly SkippedFile[] = [],
): Map<string, string> {
  return new Map([
    ...jobs.map((job) => [fileOf(job), jobFile(job)] as const),
    [SETTINGS_FILE, settingsFile(jobs)],
    [REPORT_FILE, `${formatImport(jobs, skipped).join('\n')}\n`],
  ]);
}

export function isDraft({ notes }: ImportedJob): boolean {
  return notes.missing.size > 0;
}

/** Nightshift does not load drafts. */
export function fileOf(job: ImportedJob): string {
  return `${job.name}.yaml${isDraft(job) ? '.draft' : ''}`;
}

export function formatImport(jobs: readonly ImportedJob[], skipped: readonly SkippedFile[]): string[] {
  const drafts = jobs.filter(isDraft).length;
  return [
    ...jobs.flatMap((job) => [`${toSingleLine(job.original)} → ${fileOf(job)}`, ...formatNotes(job), '']),
    `${formatCount(jobs.length, 'job')}: ${jobs.length - drafts} converted, ${formatCount(drafts, 'draft')}.`,
    ...skipped.map(({ file, why }) => toSingleLine(`${file} was skipped: ${why}`)),
  ];
}

function hasTargets({ definition }: ImportedJob): boolean {
  return 'targets' in definition;
}

function formatNotes({ notes }: ImportedJob): string[] {
  const lines = (label: string, texts: Iterable<string>): string[] =>
    [...texts].map((text) => `  ${label.padEnd(13)}  ${toSingleLine(text)}`);
  return [
    ...lines('converted', [[...notes.converted].join('; ')]),
    ...lines('missing', notes.missing),
    ...lines('to review', notes.decisions),
    ...lines('no equivalent', notes.noEquivalent),
  ];
}

function jobFile(job: ImportedJob): string {
  return `${commented(['Imported from Rundeck.', ...formatNotes(job)])}${asYaml(job.definition)}`;
}

function settingsFile(jobs: readonly ImportedJob[]): string {
  const drafts = jobs.filter(isDraft);
  const projects = new Set(jobs.filter(hasTargets).flatMap(({ project }) => project ?? []));
  const inventories = Object.fromEntries([...projects].map((name) => [name, { file: `${name}-nodes.yaml` }]));
  return [
    commented(['Review these settings, and merge them into nightshift.yaml. No job is armed.']),
    projects.size === 0
      ? ''
      : commented([
          'Copy the node file of each project, and add it under this name:',
          ...asYaml({ inventories }).trimEnd().split('\n'),
        ]),
    settingsOf(jobs.filter((job) => !isDraft(job))),
    ...drafts.map(
      (job) =>
        `\n${commented([`Uncomment these settings when you have completed the draft of ${job.name}:`, ...settingsOf([job]).trimEnd().split('\n')])}`,
    ),
  ].join('');
}

function settingsOf(jobs: readonly ImportedJob[]): string {
  const namesOf = (has: (job: ImportedJob) => boolean): string[] => jobs.filter(has).map(({ name }) => name);
  const local = namesOf(({ runsLocally }) => runsLocally);
  const secrets = jobs
    .flatMap((job) => job.secrets)
    .map(
      (name) =>
        [name, { from: `file:secrets/${name}`, jobs: namesOf((job) => job.secrets.includes(name)) }] as const,
    );
  const notifications = jobs.flatMap((job) => Object.entries(job.notifications));
  const callable = jobs.flatMap(({ id, name, knownAs, project, renamedOptions: options }) =>
    id === undefined
      ? []
      : [
          [
            id,
            { job: name, ...knownAs, project, ...(Object.keys(options).length > 0 && { options }) },
          ] as const,
        ],
  );
  return asYaml({
    jobs: Object.fromEntries(
      jobs.map(({ name, schedule, timezone }) => [name, { armed: false, schedule, timezone }]),
    ),
    ...(local.length > 0 && { localCommands: { jobs: local } }),
    ...(secrets.length > 0 && { secrets: Object.fromEntries(secrets) }),
    ...(notifications.length > 0 && { notifications: Object.fromEntries(notifications) }),
    ...(callable.length > 0 && { rundeck: { api: false, jobs: Object.fromEntries(callable) } }),
  });
}

function commented(lines: readonly string[]): string {
  return lines.map((line) => `# ${line}\n`).join('');
}

function asYaml(data: object): string {
  const document = new Document(data, { aliasDuplicateObjects: false });
  visit(document, {
    Seq(_, list) {
      list.flow = list.items.every(isScalar);
    },
  });
  return document.toString({ lineWidth: 0, flowCollectionPadding: false, blockQuote: 'literal' });
}

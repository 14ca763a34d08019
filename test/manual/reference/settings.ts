/** The reference of the configuration file and of the options of the built-in jobs. */
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { arrange, type Layout, topLevelName } from '../../../src/common/settings-layout.ts';
import { configLayout, configSchema } from '../../../src/core/config/schema.ts';
import { ownJobs } from '../../../src/core/installation/jobs.ts';
import { CAMPAIGN_JOB } from '../../../src/modules/hypervisors/names/jobs.ts';
import { describeSection, type KnownKeys, keyList } from './key-list.ts';
import { code } from './markdown.ts';
import { type Key, keysOf, toJsonSchema } from './schema-keys.ts';

/** The context is the same on every machine, because some defaults depend on it. */
export async function configurationKeys(): Promise<Key[]> {
  const jobs = { NAME: { options: z.object({}) } };
  const keys = keysOf(toJsonSchema(await configSchema({ jobs, windows: [], env: { HOME: '/~' }, cwd: '/' })));
  return keys.filter(({ path }) => path !== 'jobs.NAME');
}

/** A top-level key, followed by the keys below it. */
interface Setting {
  readonly name: string;
  readonly required: boolean;
  readonly keys: readonly Key[];
}

/** The reference has a line for each part of a setting. A common part is listed apart from the rest of its setting. */
function arrangeKeys(keys: readonly Key[], layout: Layout | undefined) {
  const settings = [...Map.groupBy(keys, ({ path }) => topLevelName(path))].map(
    ([name, all]): Setting => ({ name, required: all[0]!.isRequired, keys: all }),
  );
  const whole = layout && { ...layout, common: layout.common.filter((path) => path === topLevelName(path)) };
  const { common, subjects } = arrange(settings, whole);
  const keysAt = (path: string) =>
    common.find(({ name }) => name === path)?.keys ?? keys.filter((key) => key.path === path);
  const required = common.filter((one) => one.required).map(({ name }) => name);
  const paths = new Set([...required, ...(layout?.common ?? common.map(({ name }) => name))]);
  return { common: [...paths].flatMap(keysAt), subjects };
}

/** The list of some settings, without those that were described first. */
function restList(keys: readonly Key[], common: readonly Key[], known: KnownKeys): string {
  return keyList(
    keys.filter((key) => !common.includes(key)),
    known,
  );
}

export async function configurationReference(): Promise<string[]> {
  const { common, subjects } = arrangeKeys(await configurationKeys(), configLayout());
  const known: KnownKeys = new Map();
  const describe = ({ name, keys: [section, ...keys] }: Setting) => [
    `### ${name}`,
    describeSection(section!),
    restList(keys, common, known),
  ];
  return [
    '## Common settings',
    keyList(common),
    ...subjects.flatMap(([title, settings]) => [`## ${title}`, ...settings.flatMap(describe)]),
  ].map((block) => block.replaceAll('/~/', '~/'));
}

export async function jobOptions() {
  return [...(await ownJobs())]
    .map(([name, { job }]) => ({
      name,
      layout: job.layout,
      keys: keysOf(toJsonSchema(job.options)),
    }))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

type JobOptions = Awaited<ReturnType<typeof jobOptions>>[number];

/** The jobs that most sites use, in the order of the page. The others follow by name. */
const FIRST_JOBS = [CAMPAIGN_JOB, 'defragment-hypervisors', 'patch-compliance', 'watch-announcements'];
/** Fewer options than this are not divided by subject. */
const MANY_OPTIONS = 20;
/** Nightshift starts these jobs and sets their options, so only `job list` describes those. */
const STARTED_FOR_USERS = ['check-moved-servers', 'check-waits', 'return-orphan', 'return-reserved'];

/**
 * Leaves out what the command `go-back` sets, the options of a subject such as "Set by a campaign", and `pollSeconds`,
 * which is described once with `pollMs`.
 */
function optionsForUsers({ keys, layout }: JobOptions): Key[] {
  const internal = Object.entries(layout?.subjects ?? {}).flatMap(([title, names]) =>
    title.startsWith('Set by ') ? names : [],
  );
  return keys.filter(({ path }) => ![...internal, 'goBack', 'pollSeconds'].includes(topLevelName(path)));
}

/** Names the options that a job has in common with `owner`, or the others if those are fewer. */
function referTo(owner: JobOptions, options: readonly string[], keys: readonly Key[]): string {
  const link = `[${code(owner.name)}](#${owner.name})`;
  const namesOf = (all: readonly Key[]) => new Set(all.map(({ path }) => topLevelName(path)));
  const others = [...namesOf(optionsForUsers(owner)).difference(namesOf(keys))];
  return others.length > 0 && others.length < options.length
    ? `- It also has the other options of ${link}, except ${others.map(code).join(', ')}.`
    : `- ${options.map(code).join(', ')}: As in ${link}.`;
}

/** An option that several jobs have is described with the first of them. Required options are always described. */
export async function jobOptionsReference(): Promise<string[]> {
  const rank = ({ name }: JobOptions) => (FIRST_JOBS.includes(name) ? FIRST_JOBS.indexOf(name) : Infinity);
  const jobs = (await jobOptions()).toSorted((a, b) => rank(a) - rank(b) || 0);
  const known: KnownKeys = new Map();
  return jobs.flatMap((job, index) => [`## ${job.name}`, ...describeJob(job, jobs.slice(0, index), known)]);
}

function describeJob(job: JobOptions, earlier: readonly JobOptions[], known: KnownKeys): string[] {
  if (STARTED_FOR_USERS.includes(job.name)) return ['Nightshift sets these options itself.'];
  const { layout } = job;
  const keys = optionsForUsers(job);
  if (keys.length === 0) return ['This job has no options.'];
  const partsOf = (all: readonly Key[], option: string) =>
    all.filter(({ path }) => topLevelName(path) === option);
  const findOwner = (option: string) => {
    const parts = partsOf(keys, option);
    if (parts[0]!.isRequired) return undefined;
    return earlier.find((other) => isDeepStrictEqual(parts, partsOf(other.keys, option)))?.name;
  };
  const shared = [...new Set(keys.map(({ path }) => topLevelName(path)))].filter(findOwner);
  const references = [...Map.groupBy(shared, (option) => findOwner(option)!)].map(([owner, options]) =>
    referTo(earlier.find(({ name }) => name === owner)!, options, keys),
  );
  const own = keys.filter(({ path }) => !shared.includes(topLevelName(path)));
  const { common, subjects } = arrangeKeys(own, layout);
  const keysIn = (settings: readonly Setting[]) => settings.flatMap((setting) => setting.keys);
  const listWithReferences = (listed: readonly Key[]) =>
    [keyList(listed, known), ...references].join('\n').trim();
  if (own.length < MANY_OPTIONS)
    return [
      listWithReferences([...new Set([...common, ...subjects.flatMap(([, settings]) => keysIn(settings))])]),
    ];
  return [
    listWithReferences(common),
    ...subjects.flatMap(([title, settings]) => [`### ${title}`, restList(keysIn(settings), common, known)]),
  ];
}

/** The reference of the configuration file and of the options of the built-in jobs. */
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { arrange, type Layout, topLevelName } from '../../../src/common/settings-layout.ts';
import { configLayout, configSchema } from '../../../src/core/config/schema.ts';
import { ownJobs } from '../../../src/core/installation/jobs.ts';
import { CAMPAIGN_JOB } from '../../../src/modules/hypervisors/names/jobs.ts';
import { code, inline, sentence } from './markdown.ts';
import { descriptionOf, type Key, type KnownKeys, keysOf, keyTable, toJsonSchema } from './schema-keys.ts';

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

/** The reference has a row for each part of a setting. A common part is listed apart from the rest of its setting. */
function arrangeKeys(keys: readonly Key[], layout: Layout | undefined) {
  const settings = [...Map.groupBy(keys, ({ path }) => topLevelName(path))].map(
    ([name, all]): Setting => ({ name, required: all[0]!.isRequired, keys: all }),
  );
  const whole = layout && { ...layout, common: layout.common.filter((path) => path === topLevelName(path)) };
  const { common, subjects } = arrange(settings, whole);
  const rowsOf = (path: string) =>
    common.find(({ name }) => name === path)?.keys ?? keys.filter((key) => key.path === path);
  const required = common.filter((one) => one.required).map(({ name }) => name);
  const paths = new Set([...required, ...(layout?.common ?? common.map(({ name }) => name))]);
  return { common: [...paths].flatMap(rowsOf), subjects };
}

/** The table of some settings, and a sentence that names those of their keys that were listed first. */
function restTable(
  heading: string,
  keys: readonly Key[],
  common: readonly Key[],
  known?: KnownKeys,
): string[] {
  const listed = keys.filter((key) => common.includes(key)).map(({ path }) => code(path));
  const rest = keys.filter((key) => !common.includes(key));
  return [
    ...keyTable(heading, rest, known),
    listed.length === 0 ? '' : `The first table describes ${new Intl.ListFormat('en-GB').format(listed)}.`,
  ];
}

export async function configurationReference(): Promise<string[]> {
  const { common, subjects } = arrangeKeys(await configurationKeys(), configLayout());
  const known: KnownKeys = new Map();
  const describe = ({ name, keys: [section, ...keys] }: Setting) => [
    `#### ${name}`,
    ...(keys.length === 0
      ? keyTable('Key', [section!])
      : [inline(sentence(descriptionOf(section!.schema))), ...restTable('Key', keys, common, known)]),
  ];
  return [
    '### Common settings',
    ...keyTable('Key', common),
    ...subjects.flatMap(([title, settings]) => [`### ${title}`, ...settings.flatMap(describe)]),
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

/**
 * An option that several jobs have is described once: with the reboot campaign, or else with the first job that has it.
 * Required options are always described, and so are common options that the campaign does not have.
 */
export async function jobOptionsReference(): Promise<string[]> {
  const jobs = await jobOptions();
  const campaign = jobs.find(({ name }) => name === CAMPAIGN_JOB)!;
  const partsOf = (keys: readonly Key[], name: string) =>
    keys.filter(({ path }) => topLevelName(path) === name);
  return jobs.flatMap((job, index) => {
    const { name, keys, layout } = job;
    const findOwner = (option: string) => {
      const parts = partsOf(keys, option);
      if (job === campaign || parts[0]!.isRequired) return undefined;
      const isCommon = layout?.common.includes(option) ?? true;
      const candidates = isCommon ? [campaign] : [campaign, ...jobs.slice(0, index)];
      return candidates.find((other) => isDeepStrictEqual(parts, partsOf(other.keys, option)))?.name;
    };
    const shared = [...new Set(keys.map(({ path }) => topLevelName(path)))].filter(findOwner);
    const own = keys.filter(({ path }) => !shared.includes(topLevelName(path)));
    const { common, subjects } = arrangeKeys(own, layout);
    return [
      `## ${name}`,
      ...(keys.length === 0 ? [`${code(name)} has no options.`] : keyTable('Option', common)),
      ...[...Map.groupBy(shared, (option) => findOwner(option)!)].map(
        ([owner, options]) =>
          `The job also takes these options of [${code(owner)}](#${owner}): ${options.map(code).join(', ')}.`,
      ),
      ...subjects.flatMap(([title, settings]) => [
        `### ${title}`,
        ...restTable(
          'Option',
          settings.flatMap((one) => one.keys),
          common,
        ),
      ]),
    ];
  });
}

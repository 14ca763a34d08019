/** The reference of the configuration file and of the options of the built-in jobs. */
import { z } from 'zod';
import { configSchema } from '../../../src/core/config/schema.ts';
import { ownJobs } from '../../../src/core/installation/jobs.ts';
import { code, inline, sentence } from './markdown.ts';
import { descriptionOf, type Key, keysOf, keyTable, toJsonSchema } from './schema-keys.ts';

/** The context is the same on every machine, because some defaults depend on it. */
export async function configurationKeys(): Promise<Key[]> {
  const jobs = { NAME: { options: z.object({}) } };
  const keys = keysOf(toJsonSchema(await configSchema({ jobs, windows: [], env: { HOME: '/~' }, cwd: '/' })));
  return keys.filter(({ path }) => path !== 'jobs.NAME');
}

export async function configurationReference(): Promise<string[]> {
  const sections = Map.groupBy(await configurationKeys(), ({ path }) => path.split(/[.[]/, 1)[0]!);
  return [...sections]
    .flatMap(([name, [section, ...keys]]) => [
      `### ${name}`,
      ...(keys.length === 0
        ? keyTable('Key', [section!])
        : [inline(sentence(descriptionOf(section!.schema))), ...keyTable('Key', keys)]),
    ])
    .map((block) => block.replaceAll('/~/', '~/'));
}

export async function jobOptions(): Promise<{ name: string; summary: string; keys: Key[] }[]> {
  return [...(await ownJobs())]
    .map(([name, { job }]) => ({ name, summary: job.summary, keys: keysOf(toJsonSchema(job.options)) }))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

export async function jobOptionsReference(): Promise<string[]> {
  return (await jobOptions()).flatMap(({ name, summary, keys }) => [
    `## ${name}`,
    inline(sentence(summary)),
    ...(keys.length === 0 ? [`${code(name)} has no options.`] : keyTable('Option', keys)),
  ]);
}

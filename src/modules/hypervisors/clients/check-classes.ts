/** For `check-config`: the protection that a site loses because its own `classes` replace the built-in ones. */

import { isDeepStrictEqual } from 'node:util';
import { formatList } from '../../../common/format.ts';
import type { Config } from '../../../core/config/read-config.ts';
import { type ClusterRule, DEFAULT_CLASSES, drainSettings } from '../options/drain-options.ts';

const PROTECTED: Readonly<Record<string, string>> = {
  cluster: 'servers with the metadata nightshift:cluster',
  amphora: "Octavia's amphorae",
  trove: "Trove's databases",
  magnum: "Magnum's nodes",
  'cluster-api': "Cluster API's nodes",
};

/** An empty list turns the classes off on purpose, and needs no warning. */
export function warnOfReplacedClasses({ jobs }: Pick<Config, 'jobs'>): string[] {
  return Object.entries(jobs).flatMap(([job, { options }]) => {
    const own = drainSettings.classes.safeParse(options?.['classes']).data ?? [];
    const lost = DEFAULT_CLASSES.filter((builtIn) => !own.some((rule) => standsFor(rule, builtIn)));
    if (own.length === 0 || lost.length === 0) return [];
    const servers = formatList([...new Set(lost.map((rule) => PROTECTED[rule.class] ?? rule.class))]);
    return [
      `jobs.${job}.options.classes replaces the built-in classes, so these are no longer moved and shut down one at a time: ${servers}. To keep that protection, end your list with:`,
      ...lost.map((rule) => `  - ${JSON.stringify(rule)}`),
    ].join('\n');
  });
}

function standsFor(rule: ClusterRule, builtIn: ClusterRule): boolean {
  const matchesTheSame = rule.name === builtIn.name && isDeepStrictEqual(rule.metadata, builtIn.metadata);
  return rule.oneAtATime !== undefined && (rule.class === builtIn.class || matchesTheSame);
}

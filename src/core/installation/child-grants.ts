/** A child run has the secrets and the local commands of the job at the top of its tree. This finds those that it would lack. */

import type { Config } from '../config/read-config.ts';
import { listCalledJobs, restoreDefinition } from '../yaml-jobs/yaml-job.ts';

/** Only YAML jobs have a source, and only they say beforehand what they need. */
type Jobs = ReadonlyMap<string, { readonly source?: string | undefined }>;

export function warnOfChildGrants(
  jobs: Jobs,
  { secrets, localCommands }: Pick<Config, 'secrets' | 'localCommands'>,
): string[] {
  return [...jobs.keys()].flatMap((job) =>
    listDescendants(job, jobs).flatMap((child) => {
      const source = jobs.get(child)?.source;
      if (source === undefined) return [];
      const needs = restoreDefinition(source);
      const warn = (what: string, key: string): string =>
        `${job} will fail when it starts ${child}, which ${what} with the permissions of ${job}. Add ${job} to \`${key}\`.`;
      const lacksLocal = needs.runsLocally && !localCommands?.jobs.includes(job);
      return [
        ...needs.secrets
          .filter((name) => !secrets[name]?.jobs.includes(job))
          .map((name) => warn(`reads the secret ${name}`, `secrets.${name}.jobs`)),
        ...(lacksLocal ? [warn("runs commands on the daemon's machine", 'localCommands.jobs')] : []),
      ];
    }),
  );
}

function listDescendants(job: string, jobs: Jobs): string[] {
  const tree = new Set([job]);
  for (const name of tree) {
    const source = jobs.get(name)?.source;
    for (const child of source === undefined ? [] : listCalledJobs(source)) tree.add(child);
  }
  return [...tree].slice(1);
}

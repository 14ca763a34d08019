/** A site that runs only its own jobs is spared the built-in ones and their pages, until it asks for any of them. */

import { formatSchedules } from '../config/job-schedules.ts';
import type { Config } from '../config/read-config.ts';
import type { Engine } from '../engine/engine.ts';
import { contributions, modulesInUse } from '../module-api/contributions.ts';

export interface UsageFacts {
  readonly engine: Pick<Engine, 'jobs' | 'control'>;
  readonly config: Config;
}

/** Either all built-in jobs or none. A new installation without any job of its own has nothing else to show. */
export async function findUnusedJobs({ engine, config }: UsageFacts): Promise<ReadonlySet<string>> {
  const builtIn = new Set(modulesInUse().flatMap(({ jobGuides = {} }) => Object.keys(jobGuides)));
  const hasOwnJobs = engine.jobs.keys().some((job) => !builtIn.has(job));
  const isConfigured = (job: string): boolean => {
    const settings = config.jobs[job];
    return Boolean(
      settings?.armed || formatSchedules(settings) || Object.keys(settings?.options ?? {}).length,
    );
  };
  if (!hasOwnJobs || builtIn.values().some(isConfigured)) return new Set();
  for (const isUsed of await contributions('isUsed')) if (await isUsed({ engine, config })) return new Set();
  return new Set(engine.jobs.keys().filter((job) => builtIn.has(job)));
}

export function describeUnusedJobs(count: number): string {
  return `Nightshift also has ${count} built-in jobs for OpenStack clouds. They appear once you configure a cloud, or one of them.`;
}

declare module '../module-api/define-module.ts' {
  interface Contributions {
    /** Whether the site's configuration or its data shows that it uses the module. */
    readonly isUsed: (facts: UsageFacts) => boolean | Promise<boolean>;
  }
}

/** The jobs that the demo offers besides the four of its story. */

import { copyFileSync, existsSync, mkdirSync, statSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { PermanentError } from '../../common/errors.ts';
import { UserError } from '../../common/user-error.ts';
import { siteJobs as loadSiteJobs, ownJobs } from '../../core/installation/jobs.ts';
import type { Folder } from './folder.ts';
import { type DemoHost, inventHosts } from './inventory.ts';

export const ROOT = resolve(import.meta.dirname, '../../..');
const EXAMPLES = [
  'config/jobs/list-kernels.ts',
  'config/jobs/restart-nova-compute.yaml',
  'src/simulation/demo/jobs/restart-libvirt.yaml',
  'src/simulation/demo/jobs/check-services.yaml',
  'src/simulation/demo/jobs/switch-ovn-controller.yaml',
];

/** The other built-in jobs need systems that are not simulated, or are only started by other jobs. */
const LISTED = [
  'audit-cloud',
  'defragment-hypervisors',
  'drain-hypervisor',
  'patch-compliance',
  'reboot-hypervisors',
  'shadow-report',
  'watch-announcements',
];

/** Jobs to try on the simulated cloud. All of them are armed. */
export interface SiteJobs {
  readonly folder: string;
  readonly names: readonly string[];
  readonly hosts: readonly DemoHost[];
  /** The built-in jobs that are not listed. */
  readonly hidden: readonly string[];
}

/** Gives the demo's own folder of jobs the examples that it lacks, and returns its path. */
export function copyExamples(demo: Folder): string {
  const folder = demo.at('jobs');
  mkdirSync(folder, { recursive: true });
  for (const file of EXAMPLES) {
    const copy = join(folder, basename(file));
    if (!existsSync(copy)) copyFileSync(join(ROOT, file), copy);
  }
  return folder;
}

/** Throws `UserError` if the folder cannot be read, or a job is invalid. */
export async function readSiteJobs(path: string): Promise<SiteJobs> {
  const folder = resolve(path);
  if (statSync(folder, { throwIfNoEntry: false })?.isFile())
    throw new UserError(
      `${path} is a file. Put it in a folder that has only jobs, and give that folder to --jobs.`,
    );
  const jobs = await loadSiteJobs(folder).catch((error: unknown) => {
    throw error instanceof PermanentError ? new UserError(error.message) : error;
  });
  return {
    folder,
    names: [...jobs.keys()].toSorted(),
    hosts: inventHosts([...jobs.values()].flatMap(({ source }) => source ?? [])),
    hidden: [...(await ownJobs()).keys()].filter((name) => !LISTED.includes(name)),
  };
}

/** The jobs that the demo offers besides the four of its story. */

import { copyFileSync, existsSync, mkdirSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { siteJobs as loadSiteJobs, ownJobs } from '../../core/installation/jobs.ts';
import type { Folder } from './folder.ts';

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
  /** The built-in jobs that are not listed. */
  readonly hidden: readonly string[];
}

/** The jobs in `given`, or else those in the demo's folder, which gets the examples that it lacks. Throws if a job is invalid. */
export async function readSiteJobs(demo: Folder, given: string | undefined): Promise<SiteJobs> {
  const folder = given === undefined ? demo.at('jobs') : resolve(given);
  if (given === undefined) {
    mkdirSync(folder, { recursive: true });
    for (const file of EXAMPLES) {
      const copy = join(folder, basename(file));
      if (!existsSync(copy)) copyFileSync(join(ROOT, file), copy);
    }
  }
  return {
    folder,
    names: [...(await loadSiteJobs(folder)).keys()],
    hidden: [...(await ownJobs()).keys()].filter((name) => !LISTED.includes(name)),
  };
}

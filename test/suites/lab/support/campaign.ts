/** A campaign from the command line, and the counts in its report. */
import type { Said, Site } from './site.ts';
import { type Seen, watch } from './watch.ts';

/** Runs a real campaign, and watches the cloud meanwhile. */
export async function watched(site: Site): Promise<Said & Seen> {
  const watching = await watch();
  const said = await site.nightshift('run', 'reboot-hypervisors', '--go');
  return { ...said, ...(await watching.stop()) };
}

/** `5 hypervisors needed a reboot. 4 were rebooted and 1 is skipped. 1 could not be checked.` as numbers. */
export function countsIn(text: string): { all: number; parts: Record<string, number> } {
  const [, all = '', list = ''] = /^(\d+) hypervisors? needed a reboot\. (.*)\.$/m.exec(text) ?? [];
  const parts = list.split(/, | and |\. /).map((part) => part.split(/ (.*)/));
  return { all: Number(all), parts: Object.fromEntries(parts.map(([n, what]) => [what, Number(n)])) };
}

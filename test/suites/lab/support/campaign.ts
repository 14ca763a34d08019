/** A campaign from the command line, and the facts in its report. */
import type { RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import type { ReportItem } from '../../../../src/core/reports/report.ts';
import type { Said, Site } from './site.ts';
import { type Seen, watch } from './watch.ts';

export type Night = Said & { readonly run: RunRecord };

/** Runs a campaign without a daemon. Without `--go` among the flags, it is a dry run. */
export async function runCampaign(site: Site, ...flags: string[]): Promise<Night> {
  const said = await site.nightshift('--json', 'run', 'reboot-hypervisors', ...flags);
  if (said.out === '') throw new Error(`The campaign ended with ${said.exit}: ${said.err}`);
  return { ...said, run: JSON.parse(said.out) };
}

/** Runs a real campaign, and watches the cloud meanwhile. */
export async function watched(site: Site): Promise<Night & Seen> {
  const watching = await watch();
  const night = await runCampaign(site, '--go');
  return { ...night, ...(await watching.stop()) };
}

/** The hypervisors that each section of the report is about, such as `{ rebooted: [hv01], blocked: [hv02] }`. */
export function hostsBySection({ report }: RunRecord): Record<string, string[]> {
  const sections = (report?.sections ?? []).map(({ key, items = [] }) => {
    return [key, [...new Set(items.flatMap(hostsOf))].toSorted()] as const;
  });
  return Object.fromEntries(sections.filter(([, hosts]) => hosts.length > 0));
}

/** The hypervisors in the table of a dry run, in alphabetical order. */
export function plannedHosts({ report }: RunRecord): string[] {
  return (report?.sheet?.rows ?? []).flatMap(([, name]) => (typeof name === 'string' ? name : [])).toSorted();
}

/** What the report says about a hypervisor. */
export function itemsAbout(hypervisor: string, { report }: RunRecord): ReportItem[] {
  const items = report?.sections?.flatMap((section) => section.items ?? []) ?? [];
  return items.filter((item) => hostsOf(item).includes(hypervisor));
}

function hostsOf({ facts, path, subject }: ReportItem): string[] {
  const own = path?.startsWith('/hypervisors/') && subject;
  return [facts?.hypervisors ?? own].flat().filter((name) => typeof name === 'string');
}

/** An installation of Nightshift that reaches the real hosts as a user with the sudo rules of the manual. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import type { Connection } from '../../../../src/core/connections/check.ts';
import type { SubjectNote } from '../../../../src/core/engine/runs/records.ts';
import type { ReportItem } from '../../../../src/core/reports/report.ts';
import type { HypervisorStatus } from '../../../../src/modules/hypervisors/outlook/fleet/hypervisor-status.ts';
import { type Night, runCampaign } from '../../lab/support/campaign.ts';
import { cloud } from '../../lab/support/cloud.ts';
import { labDir, openrc } from '../../lab/support/lab.ts';
import { ONE_NIGHT, type Said, Site, type SiteOptions } from '../../lab/support/site.ts';
import { deleteGuests } from './guests.ts';
import { ADDRESSES, asRoot, COMPUTES, eventually, type Host, MACHINE } from './hosts.ts';

const MANUAL = new URL('../../../../docs/guides/credentials.md', import.meta.url);

let prepared: Promise<void> | undefined;

/** Opens an installation for the current test, with these options for `reboot-hypervisors`, and cleans up after it. */
export async function openSite(
  options: SiteOptions['options'] = {},
  sections: object = {},
  env: SiteOptions['env'] = openrc(),
): Promise<Site> {
  await (prepared ??= prepareHosts());
  const ssh = {
    user: 'nightshift',
    key: `file:${join(labDir, 'ssh/id_ed25519')}`,
    knownHosts: join(labDir, 'ssh/known_hosts'),
    addresses: ADDRESSES,
  };
  const campaign = { armed: true, options: { ...ONE_NIGHT, ...options } };
  const jobs = { 'drain-hypervisor': { armed: true }, 'reboot-hypervisors': campaign };
  const site = new Site({ sections: { ssh, jobs, ...sections }, env });
  onTestFinished(async () => {
    await site.close();
    await deleteGuests();
    for (const hypervisor of (await cloud.fleet()).hypervisors)
      if (hypervisor.disabled !== undefined) await cloud.uncordon(hypervisor.name);
    for (const host of COMPUTES) await asRoot(host, 'rm -f /run/reboot-required');
  });
  return site;
}

/** Changes a host for the current test. */
export async function during(host: Host, change: string, undo: string): Promise<void> {
  await asRoot(host, change);
  onTestFinished(async () => {
    await asRoot(host, undo);
  });
}

/** Empties a hypervisor and returns it to service, which is a campaign without the reboot. */
export async function drain(site: Site, host: Host): Promise<Said> {
  return await site.nightshift('drain', host, '--reason', 'test', '--exec', 'true', '--go');
}

/** Runs `reboot-hypervisors` on these hosts. Without `--go` among the flags, it is a dry run. */
export async function campaign(site: Site, hosts: readonly Host[], ...flags: string[]): Promise<Night> {
  return await runCampaign(site, '--option', `hosts=${hosts.join(',')}`, ...flags);
}

export async function statusOf(site: Site, host: Host): Promise<HypervisorStatus | undefined> {
  return (await site.ask<HypervisorStatus[]>('hypervisor', 'list')).find(({ name }) => name === host);
}

/** What `why` says about a required fix on a host. The key of its section is the state of that fix. */
export async function fixOn(
  site: Site,
  host: Host,
  id: string,
): Promise<(ReportItem & { key: string }) | undefined> {
  const { report } = await site.ask<SubjectNote>('why', id);
  const items = report?.sections?.flatMap(({ key, items = [] }) => items.map((item) => ({ ...item, key })));
  return items?.find(({ facts }) => [facts?.hypervisors].flat().includes(host));
}

/** The checks of `check-config --connect` on this host, including those that fail. */
export async function checkConnections(site: Site, host: Host): Promise<Connection[]> {
  const { out } = await site.nightshift('--json', 'check-config', '--connect', '--hypervisor', host);
  return (JSON.parse(out) as { connections: Connection[] }).connections;
}

async function prepareHosts(): Promise<void> {
  const [rule] = /^nightshift ALL=.*$/m.exec(readFileSync(MANUAL, 'utf8')) ?? [];
  if (rule === undefined) throw new Error(`${MANUAL.pathname} shows no sudo rule for the user nightshift.`);
  for (const host of [...COMPUTES, MACHINE] as const)
    await eventually(() => asRoot(host, `echo '${rule}' >/etc/sudoers.d/nightshift`));
  await asRoot(
    MACHINE,
    'systemctl is-system-running --wait || true; grep -q submenu /boot/grub/grub.cfg || update-grub',
  );
  await eventually(async () => {
    const { hypervisors } = await cloud.fleet();
    expect(hypervisors.filter(({ up }) => up)).toHaveLength(COMPUTES.length + 1);
  });
}

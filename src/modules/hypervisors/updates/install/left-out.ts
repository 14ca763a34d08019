/** The updates that a host will not get along with the needed ones, and how a report names them for all hosts at once. */

import { formatList } from '../../../../common/format.ts';
import type { ReportItem, ReportSection } from '../../../../core/reports/report.ts';
import type { UpdateRules } from '../../options/need-options.ts';
import type { LeftOut } from '../../tables/reboot-need.ts';
import type { HostPackages } from '../package-managers/host-packages.ts';
import { roleOn } from '../package-managers/package-roles.ts';
import { selectUpdates } from '../patched/update-rules.ts';
import { isDeployedService, listDeployedUpdates } from './deployed-services.ts';

const HOSTS_SHOWN = 3;
const PACKAGES_SHOWN = 8;

/** A hold on a deployment tool's service is no news, and a covered package that is held is reported as such. */
export function findLeftOut(host: HostPackages, rules: UpdateRules): LeftOut | undefined {
  const { install } = rules;
  if (install === undefined || host.repositories.kind === 'unknown') return undefined;
  const { pending, refreshFailure, otherFailure } = host.repositories;
  const wanted = install === 'all' ? pending : [];
  const selected = new Set(selectUpdates(host, rules).map(({ name }) => name));
  const services = listDeployedUpdates(wanted).filter((name) => !selected.has(name));
  const packages = wanted
    .filter(({ name, isHeld, skippedFor }) => skippedFor ?? (isHeld && !isDeployedService(name)))
    .map(({ name }) => name)
    .filter((name) => roleOn(host, name) === undefined && !services.includes(name));
  const updates = { packages, ...(services.length > 0 && { services }) };
  const error = refreshFailure ?? otherFailure;
  if (error === undefined) return packages.length + services.length === 0 ? undefined : updates;
  return { ...updates, repository: { error, mayBeNeeded: refreshFailure !== undefined } };
}

export function leftOutSection(
  machines: Readonly<Record<string, { readonly why?: string; readonly leftOut?: LeftOut }>>,
  outcomes: readonly { readonly name: string; readonly unfetched?: readonly string[] }[] = [],
): ReportSection {
  const hosts = Object.entries(machines).map(([name, { leftOut }]) => ({ name, ...leftOut }));
  const downloads = outcomes.map(({ name, unfetched }) => ({ name, packages: unfetched }));
  const deployed = hosts.map(({ name, services }) => ({ name, packages: services }));
  const items = [
    ...packageItems(deployed, 'updates-of-deployment', 'Your deployment tool has to update'),
    ...packageItems(hosts, 'updates-unresolved', 'A hold or a missing dependency keeps back'),
    ...packageItems(downloads, 'updates-not-fetched', 'Nightshift could not download'),
    ...repositoryItems(hosts),
  ];
  return { key: 'leftOut', title: 'Updates left out', items };
}

type NamedHost = LeftOut & { readonly name: string };

function packageItems(hosts: readonly NamedHost[], code: string, beginning: string): ReportItem[] {
  const hypervisors = hosts.filter(({ packages = [] }) => packages.length > 0).map(({ name }) => name);
  if (hypervisors.length === 0) return [];
  const packages = [...new Set(hosts.flatMap((host) => host.packages ?? []))].toSorted();
  const text = `${beginning} ${formatList(packages, PACKAGES_SHOWN)} on ${formatList(hypervisors, HOSTS_SHOWN)}.`;
  return [{ code, facts: { hypervisors, packages }, text }];
}

/** Errors differ in details such as the mirror's address, so each item quotes only the first. */
function repositoryItems(hosts: readonly NamedHost[]): ReportItem[] {
  const failures = hosts.flatMap(({ name, repository }) => (repository ? [{ name, ...repository }] : []));
  return Array.from(
    Map.groupBy(failures, ({ mayBeNeeded }) => mayBeNeeded),
    ([mayBeNeeded, group]) => {
      const hypervisors = group.map(({ name }) => name);
      const consequence = mayBeNeeded
        ? 'Until you repair or remove it, a host cannot be shown to be patched, and is postponed if it needs a package from there.'
        : 'Its packages are left out until you repair or remove it.';
      const text = `${formatList(hypervisors, HOSTS_SHOWN)} cannot read a repository: "${group[0]?.error}". ${consequence}`;
      return { code: 'repository-unreadable', facts: { hypervisors }, text };
    },
  );
}

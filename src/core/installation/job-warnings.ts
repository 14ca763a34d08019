/** Warnings about the site's YAML jobs for `check-config`: suspicious commands, missing grants, unreadable inventories, unfitting filters and too many stored runs. */

import { messageOf } from '../../common/errors.ts';
import { formatList } from '../../common/format.ts';
import { asSentence, joinClauses } from '../../common/text/sentence.ts';
import { formatPath } from '../../common/validation-messages.ts';
import type { Config } from '../config/read-config.ts';
import { readHostFiles } from '../hosts/inventories.ts';
import { machinesFor } from '../hosts/machines.ts';
import { optionValues } from '../yaml-jobs/run-values.ts';
import { listHosts } from '../yaml-jobs/targets/target-sources.ts';
import {
  filterCandidates,
  type TargetCandidate,
  type Targets,
  unknownLabels,
} from '../yaml-jobs/targets/targets.ts';
import { namesInTemplates, type Values } from '../yaml-jobs/template.ts';
import { restoreDefinition } from '../yaml-jobs/yaml-job.ts';
import { warnOfChildGrants } from './child-grants.ts';
import { readSiteFolder } from './jobs.ts';
import { whyOutgrowsRedis } from './run-storage.ts';

/** A job on hypervisors or servers is assumed to have this many, because `check-config` does not ask the cloud. */
const ASSUMED_TARGETS = 200;

export async function jobWarnings(config: Config): Promise<string[]> {
  if (config.jobsDir === undefined) return warnOfInventoryFiles(config);
  const { jobs, warnings } = await readSiteFolder(config.jobsDir);
  const commandWarnings = warnings.map(
    ({ file, path, message }) => `${file}: ${formatPath(path)}: ${message}.`,
  );
  const withTargets = [...jobs.values()].flatMap(({ name, source }) => {
    const targets = source === undefined ? undefined : restoreDefinition(source).targets;
    return targets === undefined ? [] : [{ name, targets }];
  });
  const storageWarning = (name: string, count: number) =>
    whyOutgrowsRedis(config, name, count, new Date()) ?? [];
  const hostJobs = withTargets.filter(({ targets }) => targets.from === 'hosts');
  const cloudJobs = withTargets.filter(({ targets }) => targets.from !== 'hosts');
  const fileWarnings = [
    ...commandWarnings,
    ...warnOfChildGrants(jobs, config),
    ...cloudJobs.flatMap(({ name }) => storageWarning(name, ASSUMED_TARGETS)),
  ];
  if (hostJobs.length === 0) return [...fileWarnings, ...(await warnOfInventoryFiles(config))];
  try {
    const hosts = await listHosts(machinesFor(config, ''));
    const targetWarnings = hostJobs.flatMap(({ name, targets }) => {
      const values = optionValues(config.jobs[name]?.options ?? {});
      const selected = selectedHosts(hosts, targets, values);
      const texts = [
        ...unknownLabels(hosts, targets, values),
        ...ambiguousHosts(selected ?? []),
        ...caveats(selected ?? []),
      ];
      return texts.map((text) => `${name}: ${text}`).concat(storageWarning(name, (selected ?? hosts).length));
    });
    return [...fileWarnings, ...targetWarnings];
  } catch (error) {
    return [
      ...fileWarnings,
      asSentence(joinClauses('The targets of the jobs were not checked', messageOf(error))),
    ];
  }
}

/** Ansible's inventories are left to `--connect`, because they may ask a cloud. */
async function warnOfInventoryFiles(config: Config): Promise<string[]> {
  try {
    await readHostFiles(config, Object.keys(config.inventories));
    return [];
  } catch (error) {
    return [asSentence(joinClauses('An inventory cannot be read', messageOf(error)))];
  }
}

/** Nothing can be said about a filter whose options get their values only when the job starts. */
function selectedHosts(
  hosts: readonly TargetCandidate[],
  targets: Targets,
  values: Values,
): readonly TargetCandidate[] | undefined {
  return namesInTemplates(targets).every((name) => values.has(name))
    ? filterCandidates(hosts, targets, values)
    : undefined;
}

function caveats(hosts: readonly TargetCandidate[]): string[] {
  const byCaveat = Map.groupBy(hosts, ({ target }) => target.access?.caveat);
  return [...byCaveat].flatMap(([caveat, some]) => {
    const names = some.map(({ target }) => target.name);
    return caveat === undefined ? [] : `${formatList(names, 5)}: ${caveat}`;
  });
}

function ambiguousHosts(hosts: readonly TargetCandidate[]): string[] {
  return hosts.flatMap(({ unusable, ambiguous }) =>
    ambiguous !== undefined && unusable === ambiguous ? `${ambiguous}.` : [],
  );
}

/** Warnings about the site's YAML jobs for `check-config`: suspicious commands, and filters that do not fit the inventories. */

import { messageOf } from '../../common/errors.ts';
import { asSentence, joinClauses } from '../../common/text/sentence.ts';
import { formatPath } from '../../common/validation-messages.ts';
import type { Config } from '../config/read-config.ts';
import { machinesFor } from '../hosts/machines.ts';
import { optionValues } from '../yaml-jobs/run-values.ts';
import { listHosts } from '../yaml-jobs/targets/target-sources.ts';
import {
  filterCandidates,
  type TargetCandidate,
  type Targets,
  unknownLabels,
} from '../yaml-jobs/targets/targets.ts';
import { namesIn, type Values } from '../yaml-jobs/template.ts';
import { restoreDefinition } from '../yaml-jobs/yaml-job.ts';
import { readSiteFolder } from './jobs.ts';

export async function jobWarnings(config: Config): Promise<string[]> {
  if (config.jobsDir === undefined) return [];
  const { jobs, warnings } = await readSiteFolder(config.jobsDir);
  const ofCommands = warnings.map(({ file, path, message }) => `${file}: ${formatPath(path)}: ${message}.`);
  const onHosts = [...jobs.values()].flatMap(({ name, source }) => {
    const targets = source === undefined ? undefined : restoreDefinition(source).targets;
    return targets?.from === 'hosts' ? [{ name, targets }] : [];
  });
  if (onHosts.length === 0) return ofCommands;
  try {
    const hosts = await listHosts(machinesFor(config, ''));
    const ofTargets = onHosts.flatMap(({ name, targets }) => {
      const values = optionValues(config.jobs[name]?.options ?? {});
      const texts = [...unknownLabels(hosts, targets, values), ...ambiguousHosts(hosts, targets, values)];
      return texts.map((text) => `${name}: ${text}`);
    });
    return [...ofCommands, ...ofTargets];
  } catch (error) {
    return [
      ...ofCommands,
      asSentence(joinClauses('The targets of the jobs were not checked', messageOf(error))),
    ];
  }
}

/** Nothing can be said about a filter whose options get their values only when the job starts. */
function ambiguousHosts(hosts: readonly TargetCandidate[], targets: Targets, values: Values): string[] {
  if (!namesIn(targets).every((name) => values.has(name))) return [];
  return filterCandidates(hosts, targets, values).flatMap(({ unusable, ambiguous }) =>
    ambiguous !== undefined && unusable === ambiguous ? `${ambiguous}.` : [],
  );
}

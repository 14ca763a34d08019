/** Warnings about the site's YAML jobs for `check-config`: suspicious commands, and groups or tags that no host has. */
import { messageOf } from '../../common/errors.ts';
import { formatPath } from '../../common/validation-messages.ts';
import type { Config } from '../config/read-config.ts';
import { machinesFor } from '../hosts/machines.ts';
import { optionValues } from '../yaml-jobs/run-values.ts';
import { listHosts } from '../yaml-jobs/targets/target-sources.ts';
import { unknownLabels } from '../yaml-jobs/targets/targets.ts';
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
    const ofLabels = onHosts.flatMap(({ name, targets }) =>
      unknownLabels(hosts, targets, optionValues(config.jobs[name]?.options ?? {})).map(
        (text) => `${name}: ${text}`,
      ),
    );
    return [...ofCommands, ...ofLabels];
  } catch (error) {
    return [...ofCommands, `The targets of the jobs were not checked: ${messageOf(error)}.`];
  }
}

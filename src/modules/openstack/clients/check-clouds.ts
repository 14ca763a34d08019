/** Offline check of the access to clouds: their entries in clouds.yaml, and the SSH settings for their hypervisors. */
import { readFile } from 'node:fs/promises';
import { messageOf } from '../../../common/errors.ts';
import { decodeText } from '../../../common/text/decode-text.ts';
import type { Fault } from '../../../common/validation-messages.ts';
import { type Config, ConfigError } from '../../../core/config/read-config.ts';
import { parseYaml } from '../../../core/config/yaml.ts';
import { cloudChoiceOf } from '../api/settings/cloud-choice.ts';

/** Returns notes about settings without effect. Throws `ConfigError` with all errors. */
export default async function checkClouds({ file, clouds, ssh }: Config): Promise<string[]> {
  const { readOpenStackSettings, SettingsError } = await import('../api/settings/settings.ts');
  const faults: Fault[] = ssh
    ? await (await import('../../../core/hosts/ssh/ssh-faults.ts')).sshFaults(ssh)
    : [];
  const notes: string[] = [];
  for (const [key, cloud] of Object.entries(clouds)) {
    try {
      const { name, unused } = readOpenStackSettings(cloudChoiceOf(cloud));
      if (unused) notes.push(`These settings of ${name} have no effect on Nightshift: ${unused.join(', ')}`);
    } catch (error) {
      const messages = error instanceof SettingsError ? error.details : [messageOf(error)];
      for (const message of messages) faults.push({ path: ['clouds', key, 'cloud'], message });
    }
  }
  if (file === undefined || faults.length === 0) return notes;
  const yaml = parseYaml(decodeText(await readFile(file)));
  throw new ConfigError(
    file,
    faults.map((fault) => ({ ...fault, line: yaml.lineOf(fault.path) ?? 1 })),
  );
}

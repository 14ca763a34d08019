/** Finds the cloud for the first configuration. */

import { formatList } from '../../../common/format.ts';
import { asTyped } from '../../../common/text/shell-quote.ts';
import { UserError } from '../../../common/user-error.ts';
import { SettingFaults } from '../../openstack/api/faults.ts';
import { cloudChoiceOf } from '../../openstack/api/settings/cloud-choice.ts';
import { readClouds } from '../../openstack/api/settings/clouds-yaml.ts';
import { type ServiceAccount, SYSTEM_STATE } from './service-account.ts';
import type { Starter } from './starter.ts';

/**
 * Returns the entry of clouds.yaml that the `openstack` client would use here, and never guesses between several. Returns
 * undefined if the OS_* variables describe the cloud, or if there is no clouds.yaml yet.
 */
export function chooseCloud(wanted: string | undefined, serviceAccount: ServiceAccount): Starter['cloud'] {
  const environment = serviceAccount ? { env: {}, cwd: SYSTEM_STATE, home: SYSTEM_STATE } : cloudChoiceOf();
  const named = wanted ?? (process.env.OS_CLOUD || undefined);
  const hasOpenrc = !serviceAccount && Boolean(process.env.OS_AUTH_URL);
  if (named === undefined && hasOpenrc) return undefined;
  const faults = new SettingFaults();
  const found = readClouds(environment, faults);
  if (faults.lines.length > 0) throw new UserError(faults.lines.join('\n'));
  if (found === undefined) {
    if (named === undefined) return undefined;
    throw new UserError(
      `Found no clouds.yaml for the cloud ${named}. Put it in ${serviceAccount ? '' : '~/.config/openstack or '}/etc/openstack.`,
    );
  }
  const names = [...found.clouds.keys()];
  const cloud = named ?? (names.length === 1 ? names[0] : undefined);
  if (cloud !== undefined && names.includes(cloud)) return { cloud, file: found.path };
  throw new UserError(
    `The clouds in ${found.path} are: ${formatList(names)}. Choose one, for example: nightshift init --cloud ${asTyped([names[0] ?? 'NAME'])}`,
  );
}

export function cloudAdvice(serviceAccount: ServiceAccount): string {
  if (serviceAccount)
    return 'Put a clouds.yaml with admin credentials in /etc/openstack, and make it readable by the user that runs the Nightshift service.';
  return process.env.OS_AUTH_URL
    ? 'Nightshift will use the cloud from your OS_* variables, so source the same openrc file in every new shell.'
    : 'Put a clouds.yaml with admin credentials in ~/.config/openstack, or source an openrc file.';
}

/** The BMCs of the configuration. A client is opened for each call, so that rotated passwords are used. */

import { PermanentError } from '../../../../../common/errors.ts';
import { shortName } from '../../../../../common/names.ts';
import { matchesWildcard } from '../../../../../common/text/wildcard.ts';
import type { Config } from '../../../../../core/config/read-config.ts';
import { readKeyFile } from '../../../../../core/config/read-key-file.ts';
import type { Secret } from '../../../../../core/config/secret.ts';
import type { Clients } from '../../../../../core/context.ts';
import type { HttpSettings } from '../../../../../core/http-client/client.ts';
import { cloudChoiceOf } from '../../../../openstack/api/settings/cloud-choice.ts';
import { fillInHypervisor } from '../../../names/placeholders.ts';
import type { Bmc } from '../bmc.ts';
import type { CallIronic } from './ironic.ts';

type Entry = NonNullable<Config['bmc']>[number];

/** The first entry that matches a hypervisor counts. Credentials from clouds.yaml are added to `secrets`. */
export function bmcsOf(
  { bmc: entries }: Pick<Config, 'bmc'>,
  secrets: Secret[],
  acting: boolean,
): Pick<Clients, 'bmc'> {
  if (entries === undefined) return {};
  const bmc = (name: string): Bmc | undefined => {
    const entry = entries.find(({ hypervisors }) =>
      [name, shortName(name)].some((hostname) => matchesWildcard(hostname, hypervisors)),
    );
    if (entry === undefined) return undefined;
    return {
      address: formatAddress(entry, name),
      async status(signal) {
        const status = await (await open(entry, name, secrets)).status(signal);
        return entry.checkUuid ? status : { power: status.power };
      },
      async reset(from, signal) {
        if (!acting) throw new PermanentError('the machine was not reset, because this is a dry run');
        await (await open(entry, name, secrets)).reset(from, signal);
      },
    };
  };
  return { bmc };
}

function formatAddress({ redfish, ipmi, ironic }: Entry, name: string): string {
  return fillInHypervisor(redfish ?? ipmi ?? `${ironic?.cloud ?? ironic?.url} ${ironic?.node}`, name);
}

async function open(entry: Entry, name: string, secrets: Secret[]): Promise<Bmc> {
  const { redfish, ipmi, ironic, user, password, ca, fingerprints, cipherSuite } = entry;
  const login = user && password ? { user, password: await password.refresh() } : undefined;
  if (ipmi !== undefined) {
    const { openIpmi } = await import('./ipmi.ts');
    return openIpmi({ address: fillInHypervisor(ipmi, name), cipherSuite, ...login! });
  }
  const http = { login, ca: ca ? await readKeyFile(ca) : undefined };
  if (ironic !== undefined) {
    const { openIronic } = await import('./ironic.ts');
    return openIronic(await connectIronic(ironic, http, secrets), fillInHypervisor(ironic.node, name));
  }
  const { openRedfish } = await import('./redfish.ts');
  return openRedfish({ url: fillInHypervisor(redfish!, name), fingerprints, ...http });
}

async function connectIronic(
  { url, cloud, file }: NonNullable<Entry['ironic']>,
  http: HttpSettings,
  secrets: Secret[],
): Promise<CallIronic> {
  if (url !== undefined) {
    const { openJsonApi } = await import('../../../../../core/http-client/json-api.ts');
    const request = openJsonApi('Ironic', { url: `${url.replace(/(\/v1)?\/*$/, '')}/v1`, ...http });
    return (call, answer) => request({ ...call, answer });
  }
  const { openSession } = await import('../../../../openstack/api/session.ts');
  const { cloudSettingsOf } = await import('../../../../openstack/api/settings/cloud-settings.ts');
  const session = openSession(cloudSettingsOf(cloudChoiceOf({ cloud: cloud!, file }), secrets));
  return (call, answer) => session({ ...call, service: 'baremetal', once: call.method !== 'GET' }, answer);
}

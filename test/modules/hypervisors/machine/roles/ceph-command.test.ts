/** How the `ceph` command is found on a host. The shell is real; sudo, ceph and cephadm are stand-ins. */
import { expect, it } from 'vitest';
import { DEFAULT_ROLE_SETTINGS } from '../../../../../src/modules/hypervisors/machine/roles/host-roles.ts';
import { openCeph } from '../../../../../src/modules/hypervisors/machine/roles/steps/ceph-command.ts';
import type { RoleContext } from '../../../../../src/modules/hypervisors/machine/roles/steps/host-role.ts';
import { LaidOutHost } from '../../../../support/laid-out-host.ts';

const KEY = '/etc/ceph/ceph.client.admin.keyring';

/** The error names the command, because this sudo refuses it and prints it. */
function open(host: LaidOutHost) {
  host.program('id', 'echo 1000');
  host.program('sudo', 'echo "sudo $*" >&2; exit 1');
  const scope = { signal: new AbortController().signal };
  const call = {
    ctx: { host: () => host },
    scope,
    settings: DEFAULT_ROLE_SETTINGS,
    name: 'hv01',
    othersDown: [],
  };
  return openCeph(call as unknown as RoleContext, ['hv01']);
}

it.each([
  ['packages', ['ceph'], true, 'ceph'],
  ['cephadm', ['cephadm'], false, 'cephadm shell -- ceph'],
  ['cephadm and a client without the admin key', ['ceph', 'cephadm'], false, 'cephadm shell -- ceph'],
  ['cephadm and a client with the admin key', ['ceph', 'cephadm'], true, 'ceph'],
])('chooses the right ceph command on a host with %s', async (_, programs, hasKey, command) => {
  using host = new LaidOutHost('6.1.0-18-amd64');
  for (const name of programs) host.program(name, 'exit 0');
  if (hasKey) host.put(KEY);

  await expect(open(host)).rejects.toThrow(`failed on hv01: sudo -n ${command} osd tree --format json`);
});

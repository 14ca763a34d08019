/** Which commands of a site count as its own handling of a host role. */
import { expect, it } from 'vitest';
import { hasSiteCommandFor } from '../../../../../src/modules/hypervisors/machine/roles/site-recipes.ts';
import { ROLE_NAMES } from '../../../../../src/modules/hypervisors/names/roles.ts';

it.each([
  ['gate', 'ceph orch host ok-to-stop hv1', ['ceph']],
  ['holdOff', 'ceph osd set noout', ['ceph']],
  ['holdOff', 'ceph osd add-noout hv1', ['ceph']],
  ['gate', 'rabbitmq-diagnostics check_running', ['message-queue']],
  ['gate', 'check-galera', ['database']],
  ['gate', 'ovn-sbctl show', ['routers']],
  ['holdOff', 'kubectl drain hv1', ['kubernetes']],
  ['holdOff', 'openstack segment host update --on_maintenance True compute hv1', ['masakari']],
  ['holdOff', 'downtime add hv1', []],
  ['holdOff', 'downtime add hv1 ceph rabbitmq galera', []],
  ['holdOff', 'openssl x509 -noout', []],
  ['gate', 'check-no-backup hv1', []],
])('takes the %s command `%s` to cover %j', (option, line, roles) => {
  const words = line.split(' ');
  const commands =
    option === 'gate'
      ? { gate: { commands: [{ name: 'own', run: words }] } }
      : { holdOff: [{ name: 'own', before: words }] };

  expect(ROLE_NAMES.filter((role) => hasSiteCommandFor(role, commands))).toEqual(roles);
});

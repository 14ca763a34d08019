/** A Cinder volume service. With LVM, servers on other hosts lose their disks while this host is down. */
import { type HostRole, labelHosts } from '../host-role.ts';

export const cinderVolume: HostRole = {
  title: 'Cinder',
  processes: ['cinder-volume'],

  detect: async (_, hosts) =>
    labelHosts(hosts, ({ services }) =>
      services.includes('cinder-volume') ? 'a Cinder volume service' : undefined,
    ),

  whyNot: async () => ({
    why: 'the host runs a Cinder volume service, which may serve disks to other hosts; if the service can go down safely, add cinder-volume to hostRoles.handledBySite',
  }),
};

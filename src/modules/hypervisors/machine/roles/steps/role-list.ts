/** The list of host roles. */
import type { RoleName } from '../../../names/roles.ts';
import type { HostRole } from './host-role.ts';
import { ceph } from './kinds/ceph.ts';
import { cinderVolume } from './kinds/cinder-volume.ts';
import { database, kubernetes, messageQueue } from './kinds/clustered-services.ts';
import { masakari } from './kinds/masakari.ts';
import { routers } from './kinds/routers.ts';

export const ROLES: Readonly<Record<RoleName, HostRole>> = {
  database,
  'message-queue': messageQueue,
  kubernetes,
  'cinder-volume': cinderVolume,
  routers,
  masakari,
  ceph,
};

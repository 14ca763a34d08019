/** Read-only view of a cloud for dry runs. */
import { PermanentError } from '../../../common/errors.ts';
import type { Cloud } from './cloud.ts';

/** The same cloud, but every method that would change it throws a permanent error. */
export function readOnly(cloud: Cloud): Cloud {
  const refuse = (what: string) => () => Promise.reject(new PermanentError(`cannot ${what} in a dry run`));
  return {
    ...cloud,
    cordon: refuse('disable a hypervisor'),
    uncordon: refuse('enable a hypervisor'),
    liveMigrate: refuse('migrate a server'),
    abortMigration: refuse('abort a migration'),
    forceComplete: refuse('force a migration to complete'),
    coldMigrate: refuse('migrate a server'),
    confirmResize: refuse('confirm a migration'),
    unrescue: refuse('unrescue a server'),
    pause: refuse('pause a server'),
    unpause: refuse('unpause a server'),
    stop: refuse('stop a server'),
    start: refuse('start a server'),
    createServer: refuse('create a server'),
    deleteServer: refuse('delete a server'),
    deleteTestServer: refuse('delete a server'),
    addRouter: refuse('move a router'),
    removeRouter: refuse('move a router'),
    setOnMaintenance: refuse('change a host in Masakari'),
  };
}

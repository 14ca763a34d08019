/** Finds errors in the `ssh` section of the configuration that need the SSH client to detect. Opens no connection. */

import { messageOf } from '../../../common/errors.ts';
import type { Fault } from '../../../common/validation-messages.ts';
import type { Config } from '../../config/read-config.ts';
import { openSshFault } from './openssh.ts';
import { argumentsFor } from './openssh-options.ts';
import { parsePrivateKey } from './ssh-key.ts';
import { jumpsOf, type RouteSettings, routeTo } from './ssh-route.ts';

export async function sshFaults(ssh: NonNullable<Config['ssh']>): Promise<Fault[]> {
  const { user, key, passphrase, addresses, config } = ssh;
  const checkRoute = (name: string, settings: RouteSettings) => {
    const route = routeTo(name, settings);
    if (config !== undefined) argumentsFor(route);
  };
  const ofOpenSsh = config === undefined ? undefined : await openSshFault(config);
  return [
    ...(ofOpenSsh === undefined ? [] : [{ path: ['ssh', 'config'], message: ofOpenSsh }]),
    ...faultAt(['user'], () => checkRoute('host', { user })),
    ...faultAt(['key'], () => key && parsePrivateKey(key.reveal(), passphrase?.reveal())),
    ...faultAt(['jump'], () => jumpsOf(ssh)),
    ...Object.keys(addresses).flatMap((name) =>
      faultAt(['addresses', name], () => checkRoute(name, { user: 'user', addresses })),
    ),
  ];
}

function faultAt(path: readonly string[], parse: () => unknown): Fault[] {
  try {
    parse();
    return [];
  } catch (error) {
    return [{ path: ['ssh', ...path], message: messageOf(error) }];
  }
}

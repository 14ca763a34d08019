/** Finds errors in the `ssh` section of the configuration that need the SSH client to detect. Opens no connection. */

import { messageOf } from '../../../common/errors.ts';
import type { Fault } from '../../../common/validation-messages.ts';
import type { Config } from '../../config/read-config.ts';
import { parsePrivateKey } from './ssh-key.ts';
import { jumpsOf, routeTo } from './ssh-route.ts';

export function sshFaults(ssh: NonNullable<Config['ssh']>): Fault[] {
  const { user, key, passphrase, addresses } = ssh;
  return [
    ...faultAt(['key'], () => key && parsePrivateKey(key.reveal(), passphrase?.reveal())),
    ...faultAt(['jump'], () => jumpsOf(ssh)),
    ...Object.keys(addresses).flatMap((name) =>
      faultAt(['addresses', name], () => routeTo(name, { user, addresses })),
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

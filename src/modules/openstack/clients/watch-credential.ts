/** Lets the daemon find out when its login to the cloud expires, so that operators are warned in time. */
import { DAY_MS, HOUR_MS } from '../../../common/time/duration.ts';
import type { Expiry } from '../../../core/health/trouble.ts';
import type { BackgroundContext, BackgroundWork } from '../../../core/installation/background-work.ts';
import { OpenStackError } from '../api/error.ts';
import type { CredentialExpiry } from '../fleet/cloud.ts';
import { mayDrain } from '../fleet/may-drain.ts';
import { mainCloud } from './open-cloud.ts';

const APPLY = 'store it where Nightshift reads it, and run: nightshift reload';

export default function watchCredential({ config, clientsOf }: BackgroundContext): BackgroundWork {
  let known: CredentialExpiry | undefined;
  let refusedAt = -Infinity;

  async function work(): Promise<void> {
    // Frequent logins with a wrong password could lock the account.
    if (Date.now() - refusedAt < DAY_MS) return;
    try {
      known = await clientsOf('').cloud.credentialExpiry();
    } catch (error) {
      if (error instanceof OpenStackError && error.status === 401) refusedAt = Date.now();
      throw error;
    }
  }

  // The cloud of an installation that drains may also come from the environment.
  const hasCloud = mainCloud(config) !== undefined || mayDrain(config);
  return {
    periodicTasks: hasCloud ? [{ what: 'ask Keystone when the login expires', everyMs: HOUR_MS, work }] : [],
    expiries: () => (known === undefined ? [] : [describe(known)]),
    end: async () => {},
  };
}

function describe({ kind, name, at }: CredentialExpiry): Expiry {
  return kind === 'password'
    ? { name: `The password of the OpenStack user ${name}`, at, renewal: `Set a new password, ${APPLY}` }
    : {
        name: `The OpenStack application credential ${name}`,
        at,
        renewal: `Create a new credential, ${APPLY}`,
      };
}

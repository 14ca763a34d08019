/** The BMC of hv01, opened from one entry of the configuration as the product does it. */
import { bmcsOf } from '../../src/modules/hypervisors/machine/bmc/clients/open-bmc.ts';
import { bmcSchema } from '../../src/modules/hypervisors/machine/bmc/config.ts';
import { BMC_LOGIN } from './redfish.ts';

export const LOGIN_KEYS = { user: BMC_LOGIN.user, password: 'env:RIGHT' };

export async function openBmc(entry: object, acting = true) {
  const site = { cwd: '/', env: { RIGHT: BMC_LOGIN.password, WRONG: 'another-password' } };
  const entries = await bmcSchema(site).parseAsync([{ hypervisors: 'hv01', ...entry }]);
  const bmc = bmcsOf({ bmc: entries }, [], acting).bmc!('hv01.example.org')!;
  const { signal } = new AbortController();
  const status = () => bmc.status(signal);
  return { status, reset: async () => bmc.reset((await status()).power, signal) };
}

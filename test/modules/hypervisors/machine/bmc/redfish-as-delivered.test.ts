/** BMCs as their vendors deliver them: with a self-signed certificate for another name, and with redirects. */
import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { expect, it } from 'vitest';
import { openRedfish } from '../../../../../src/modules/hypervisors/machine/bmc/clients/redfish.ts';
import { BMC_LOGIN as login, startRedfish } from '../../../../support/redfish.ts';

const REQUEST =
  'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -subj /CN=idrac-SVCTAG';
const pem = execFileSync('openssl', REQUEST.split(' '), { encoding: 'utf8', stdio: 'pipe' });
const tls = { key: pem, cert: pem };
const { fingerprint256 } = new X509Certificate(pem);
const { signal } = new AbortController();

it('resets a machine whose BMC certificate is pinned', async () => {
  const { url, machine } = await startRedfish(undefined, tls);

  await openRedfish({ url, login, fingerprints: [fingerprint256] }).reset('on', signal);

  expect(machine.resets).toEqual(['ForceRestart']);
});

it.each([
  ['is not pinned', undefined, 'self-signed certificate'],
  ['has another fingerprint', [Array(32).fill('AB').join(':')], `has the fingerprint ${fingerprint256}`],
])('sends nothing to a BMC whose certificate %s', async (_, fingerprints, why) => {
  const { url, machine } = await startRedfish(undefined, tls);

  const refused = openRedfish({ url, login, fingerprints }).status(signal);

  await expect(refused).rejects.toMatchObject({
    message: expect.stringContaining(why),
    retryable: false,
    sent: false,
  });
  expect(machine.requests).toBe(0);
});

it("follows a BMC's redirect to a path with a trailing slash", async () => {
  const { url, machine } = await startRedfish();
  machine.redirectsTo = '';

  expect(await openRedfish({ url, login }).status(signal)).toMatchObject({ power: 'on' });
});

it("does not follow a BMC's redirect to another origin", async () => {
  const [bmc, other] = [await startRedfish(), await startRedfish()];
  bmc.machine.redirectsTo = other.url;

  await expect(openRedfish({ url: bmc.url, login }).status(signal)).rejects.toThrow('returned 308');
  expect(other.machine.requests).toBe(0);
});

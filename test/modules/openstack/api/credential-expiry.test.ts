/** When the login to the cloud expires, as the daemon learns it from a simulated Keystone. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import type { BackgroundContext } from '../../../../src/core/installation/background-work.ts';
import { openStackCloud } from '../../../../src/modules/openstack/api/cloud.ts';
import watchCredential from '../../../../src/modules/openstack/clients/watch-credential.ts';
import type { Cloud } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { openTestSimulator } from '../../../support/simulator.ts';

async function open() {
  // Keystone's times have no zone, and must not be read as local times.
  vi.stubEnv('TZ', 'Asia/Seoul');
  const opened = await openTestSimulator({ hypervisors: 1 });
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    await opened.close();
  });
  const { world } = opened.simulator;
  const user = world.state.users.find(({ role }) => role === 'admin')!;
  return { ...opened, user, soon: Math.round(world.now) + 10 * DAY_MS };
}

function watchOf(cloud: Cloud) {
  const context = { config: { clouds: { main: {} } }, clientsOf: () => ({ cloud }) };
  const watch = watchCredential(context as unknown as BackgroundContext);
  return { look: () => watch.periodicTasks[0]!.work(), expiries: () => watch.expiries?.() };
}

it('finds no expiry for a password that does not expire', async () => {
  const { cloud } = await open();

  expect(await cloud.credentialExpiry()).toBeUndefined();
});

it('takes the expiry of a password from the token', async () => {
  const { cloud, user, soon } = await open();
  user.passwordExpiresAt = soon;
  const watch = watchOf(cloud);

  await watch.look();

  expect(watch.expiries()).toMatchObject([
    { name: `The password of the OpenStack user ${user.name}`, at: soon },
  ]);
});

it.each([true, false])(
  'asks for the expiry of an application credential, and ignores the password (it expires: %s)',
  async (expires) => {
    const { settings, user, soon } = await open();
    user.passwordExpiresAt = 0;
    user.applicationCredentials = [
      { id: 'c1', name: 'patching', secret: 's3cret', ...(expires && { expiresAt: soon }) },
    ];
    const credential = {
      kind: 'application credential',
      credential: { id: 'c1' },
      secret: 's3cret',
    } as const;

    const found = await openStackCloud({ ...settings, credential }).credentialExpiry();

    expect(found).toEqual(
      expires ? { kind: 'application credential', name: 'patching', at: soon } : undefined,
    );
  },
);

it('does not keep logging in with a password that Keystone refuses', async () => {
  const { cloud, user } = await open();
  user.passwordExpiresAt = 0;
  const watch = watchOf(cloud);

  await expect(watch.look()).rejects.toThrow('The password is expired');
  await expect(watch.look()).resolves.toBeUndefined();
});

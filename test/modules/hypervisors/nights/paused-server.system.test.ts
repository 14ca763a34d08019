/** Forgotten paused servers: one that QEMU would lose in a second migration, and one with a GPU. */
import { expect, it, onTestFinished } from 'vitest';
import { unpauseServer } from '../../../../src/simulation/cloud/servers.ts';
import { OPERATOR, openPatchSite, smallFleet } from '../../../support/campaigns/patch-site.ts';

const OWNER = 'ann@alpha.example';

/** The first round has moved the paused server. */
async function openAfterOneRound(pausedBy?: string) {
  const options = { limit: 9, owners: { ask: true, otherwise: 'restart' } };
  const site = await openPatchSite(smallFleet({ hypervisors: 2, each: 1 }), options, {
    clients: { patchWithin: '14d' },
  });
  onTestFinished(site.close);
  const { world } = site;
  const nap = Object.assign(world.server('hv1-s1')!, { vmState: 'paused', power: 3 });
  nap.metadata['nightshift:owner'] = OWNER;
  const project = pausedBy ?? nap.projectId;
  world.state.actions.push({
    server: nap.id,
    action: 'pause',
    request: 'req-1',
    user: 'kim',
    project,
    at: world.now,
  });
  await site.passDays(1);
  return {
    ...site,
    nap,
    mailsTo: async (address: string) => (await site.mails()).filter(({ to }) => to.includes(address)),
    async passRound(kernel: string, days: number) {
      for (const host of Object.values(world.state.hypervisors)) host.kernels = [...host.kernels, kernel];
      await site.passDays(days);
    },
  };
}

it('moves the server in every round, leaves it paused, and tells its owner before and after', async () => {
  const site = await openAfterOneRound();

  for (const kernel of ['6.1.0-98-amd64', '6.1.0-99-amd64']) {
    await site.passRound(kernel, 3);
    expect([site.patched().size, site.nap.vmState]).toEqual([2, 'paused']);
  }

  const round = [
    expect.stringContaining('will be unpaused for a moment'),
    'Your server hv1-s1 was moved, and is paused as before',
  ];
  expect((await site.mailsTo(OWNER)).map(({ subject }) => subject)).toEqual([...round, ...round]);
});

it('leaves a server that an administrator has paused to the operators, and does not ask its owner to unpause it', async () => {
  const site = await openAfterOneRound('admin');

  await site.passRound('6.1.0-98-amd64', 3);

  expect([site.patched().size, await site.mailsTo(OWNER)]).toEqual([1, []]);
  expect((await site.mailsTo(OPERATOR)).map(({ text }) => text).join()).toContain('an operator must decide');
});

it('gives the owner of a locked server one date, and then tells the operators to act', async () => {
  const site = await openAfterOneRound();
  site.nap.locked = true;

  await site.passRound('6.1.0-98-amd64', 9);

  expect((await site.mailsTo(OWNER)).map(({ subject }) => subject)).toEqual([
    'Your server hv1-s1 needs your attention by Tue 19 Jan 2027',
    'Your server hv1-s1 needs your attention',
  ]);
  const told = (await site.mailsTo(OPERATOR)).map(({ text }) => text.replaceAll(/\s+/g, ' '));
  expect(told.join()).toContain('After Tue 19 Jan, an operator must act.');
  expect(told.at(-1)).toContain('An operator must contact the owner');
});

/** Nova refuses to shut this server down, and to migrate it. */
async function openWithPausedGpu(owners: { ask: boolean; otherwise: string } | false) {
  const site = await openPatchSite(
    smallFleet({ hypervisors: 2, each: 1, gpus: [1] }),
    { limit: 9, owners },
    { clients: { patchWithin: '14d' } },
  );
  onTestFinished(site.close);
  const gpu = Object.assign(site.world.server('gpu1-s1')!, { vmState: 'paused', power: 3 });
  gpu.metadata['nightshift:owner'] = OWNER;
  await site.passDays(3);
  return { ...site, gpu };
}

it.each([false as const, { ask: true, otherwise: 'restart' }])(
  'advises unpausing a paused GPU server, and not a shutdown that Nova would refuse (owners: %j)',
  async (owners) => {
    const site = await openWithPausedGpu(owners);

    const told = JSON.stringify([await site.mails(), await site.why('gpu1')]);

    expect(told).toContain('openstack server unpause gpu1-s1');
    expect(told).not.toContain('openstack server stop');
  },
);

it('asks the owner of a paused GPU server to unpause it, and then restarts it after a notice', async () => {
  const site = await openWithPausedGpu({ ask: true, otherwise: 'restart' });
  const toOwner = async () => (await site.mails()).filter(({ to }) => to.includes(OWNER));
  expect((await toOwner()).map(({ text }) => text)).toEqual([expect.stringContaining('Please unpause by')]);

  unpauseServer(site.world, site.gpu);
  await site.passDays(11);

  expect([site.patched().size, site.gpu.vmState]).toEqual([3, 'active']);
  expect((await toOwner())[1]?.subject).toContain('will be restarted');
});

it('gives the owner of a GPU server that was paused after its notice until the day before its restart', async () => {
  const site = await openPatchSite(
    smallFleet({ hypervisors: 1, each: 0, gpus: [1] }),
    { limit: 9, owners: { ask: true, otherwise: 'restart' }, pollMs: 60_000 },
    { clients: { patchWithin: '14d' } },
  );
  onTestFinished(site.close);
  const gpu = site.world.server('gpu1-s1')!;
  gpu.metadata['nightshift:owner'] = OWNER;
  await site.passDays(3);
  site.world.named('gpu1').kernels = [...site.world.named('gpu1').kernels, '6.1.0-98-amd64'];
  site.world.changed();
  await site.passDays(2);

  Object.assign(gpu, { vmState: 'paused', power: 3 });
  site.world.changed();
  await site.passDays(1);

  const subjects = (await site.mails()).filter(({ to }) => to.includes(OWNER)).map(({ subject }) => subject);
  expect(subjects.slice(-2)).toEqual([
    'Your server gpu1-s1 will be restarted on Mon 25 Jan 2027',
    'Your server gpu1-s1 needs your attention by Sun 24 Jan 2027',
  ]);
});

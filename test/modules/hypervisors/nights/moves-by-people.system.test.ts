/** A server that somebody else moves before its turn has left its host, but that was not our work. */
import { describe, expect, it } from 'vitest';
import { SERVER_MOVES } from '../../../../src/modules/hypervisors/tables/servers.ts';
import { WATCHED_SERVERS } from '../../../../src/modules/hypervisors/tables/watched-servers.ts';
import { openHarmSite } from '../../../support/campaigns/harm-site.ts';
import { migrateAsOperator, resizeAsOwner } from '../../../support/campaigns/moves-by-people.ts';

describe.for([
  ['an owner resizes', resizeAsOwner],
  ['an operator migrates', migrateAsOperator],
] as const)('a server that %s while its neighbour is being moved', ([, move]) => {
  it.for([
    ['reboot-hypervisors', { limit: 1, pollMs: 10_000 }],
    ['reboot-hypervisor', { hypervisor: 'hv1', pollMs: 10_000 }],
    ['drain-hypervisor', { hypervisor: 'hv1', reason: 'new disks', until: '1h' }],
  ] as const)('is neither recorded nor watched by %s', async ([job, options]) => {
    const site = await openHarmSite();
    const { world } = site;
    let theirs: string | undefined;
    world.watch(() => {
      const [ours] = site.events('migration asked');
      if (theirs !== undefined || ours === undefined) return;
      const server = world.listedOn(world.named(ours.from).host).find(({ id }) => id !== ours.server)!;
      theirs = server.id;
      move(world, server);
    });

    const { state } = await site.play(job, options);

    const ours = [site.events('migration asked')[0]!.server];
    expect([state === 'failed', site.events('moved').length]).toEqual([false, 2]);
    expect([...(await site.control.rows(SERVER_MOVES)).keys()]).toEqual(ours);
    expect([...(await site.control.rows(WATCHED_SERVERS)).keys()]).toEqual(ours);
    if (job === 'reboot-hypervisors')
      expect((await site.mails()).at(-1)?.text).toMatch(/\b1\s+live\s+migration\s/);
  });
});

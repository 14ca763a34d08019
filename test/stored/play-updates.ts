/** Two days of an installation, until the moment at which it is stored: each update is half-way. */

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { timestampForId } from '../../src/common/run-names.ts';
import type { Json } from '../../src/core/engine/job.ts';
import { mergeBundle } from '../../src/modules/ai-factory/announcements/merge-announcements.ts';
import { RELEASES, releaseKey } from '../../src/modules/ai-factory/releases/release-record.ts';
import { AT, announced, caseOf, obtained } from '../modules/ai-factory/support/releases.ts';
import type { OsismManager } from '../modules/osism/support/osism-manager.ts';
import { eventually } from '../support/engine.ts';
import type { Installation } from './installation.ts';
import type { Unfinished } from './mortal-engine.ts';
import type { UpdatesSite } from './updates-site.ts';

const KIM = { by: 'kim', why: 'looked at it' };

/** The daemon is killed while a bundle that it has fetched is not journalled. */
export const WATCH: Unfinished = {
  run: 'watch-announcements~20261124T221400Z',
  step: 'fetch AI Factory 3.1.0',
};

export async function playUpdates({ engine, play }: Installation, site: UpdatesSite): Promise<void> {
  const { bastion, manager, machines, world } = site;
  const until = (day: number, hours: number, minutes = 0) =>
    play({ upTo: Date.UTC(2026, 10, day, hours, minutes) });
  const begin = (job: string, options: Json) =>
    engine.create({
      job,
      id: `${job}~${timestampForId(new Date(world.now))}`,
      options,
      trigger: { kind: 'cli', by: 'kim' },
      acting: true,
    });

  // Monday: a release is on the bastion, and tenants are told. At night somebody locks OSISM between two plays.
  const { delivered, sha256 } = bastion.deliver('3.0.0');
  const release = announced({ version: '3.0.0', components: ['openstack', 'management-cluster'], sha256 });
  const there = { ...delivered!, path: delivered!.path.replace(bastion.sshd.dir, '/bastion') };
  const value = mergeBundle(caseOf(release), obtained({ version: '3.0.0', sha256, delivered: there }), AT);
  await engine.control.setRow({ table: RELEASES, key: releaseKey(value), value }, KIM);
  const update = await begin('update-ai-factory', { release: '3.0.0', envFile: '/bastion/env' });
  await engine.control.approve(update, { key: 'update', answer: 'yes', value: 'management-cluster', ...KIM });
  await lockAfterPlay(manager, 'keystone', async () => {
    await begin('upgrade-osism', { pollSeconds: 600 });
    await until(23, 22, 10);
  });
  await until(23, 22, 51);
  await begin('update-edpm', { pollSeconds: 3600 });
  await until(24, 12);
  const upgrade = await begin('upgrade-backend-ai', {
    release: '24.09.0',
    components: site.cluster.components,
    backup: ['sh', '-c', 'echo save the database >>"$CLUSTER/acts"; echo /backup/today'],
  });
  await engine.control.approve(upgrade, { key: 'upgrade to 24.09.0', answer: 'yes', ...KIM });

  // Tuesday night: the services of the cloud have their turn between two components of the release, and all else waits.
  bastion.write('busy', '');
  const opened = until(24, 22, 4);
  // The clock stands still for as long as the bastion is busy.
  await eventually('the first command on the bastion', async () => bastion.commands().length > 0);
  await engine.work(
    await begin('roll-services', { clusters: machines.clusters, bootFiles: false, settleMinutes: 20 }),
  );
  bastion.remove('busy');
  await opened;
  await until(24, 22, 9);
  // The window closes at five: tonight it is too late for this one, by two minutes.
  await begin('update-edpm', { phase: 'system', stageMinutes: 413, pollSeconds: 3600 });
  await until(24, 22, 14);
}

export async function beginWatch({ engine }: Pick<Installation, 'engine'>): Promise<void> {
  const job = 'watch-announcements';
  await engine.create({ job, id: WATCH.run, options: {}, trigger: { kind: 'cli', by: 'kim' }, acting: true });
}

/** The play of `role`, which `reach` has to start, ends only after somebody has locked OSISM. */
export async function lockAfterPlay(
  manager: OsismManager,
  role: string,
  reach: () => Promise<void>,
): Promise<void> {
  // Otherwise `osism apply` would wait for the play in real time, during which the virtual clock stands still.
  manager.set(role, 'is silent');
  manager.hold(role);
  await reach();
  manager.lock(true);
  manager.letGo(role);
  const running = join(manager.sshd.dir, 'state/running');
  await eventually('the end of the play', async () => readdirSync(running).length === 0);
}

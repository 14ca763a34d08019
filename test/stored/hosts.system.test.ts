/** What a release has left open on the hosts of a YAML job is still open after the upgrade, and can be finished. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { listJobHosts } from '../../src/core/actions/job-hosts.ts';
import { openTestBed } from '../support/engine.ts';
import { load, releasesWith } from './next-release.ts';
import { type HostStories, listOpen, openStoryFleet } from './play-hosts.ts';
import { loadObject } from './sample.ts';

describe.each(releasesWith('hosts'))('the hosts of %s', (release) => {
  async function upgrade() {
    const testBed = await openTestBed();
    onTestFinished(() => testBed.close());
    const { site } = await load(testBed, release, 'hosts');
    return { ...(loadObject(site) as HostStories), fleet: await openStoryFleet(testBed) };
  }

  it('are as open as before, and have their last change', async () => {
    const { fleet, open, runs } = await upgrade();

    expect(open).toHaveLength(6);
    expect(await listOpen(fleet)).toEqual(open);
    expect((await fleet.engine.health()).get('deploy')?.state).toBe('failing');
    const rows = (await listJobHosts(fleet.engine, 'deploy')).filter(({ work }) => work.env === 'failed');
    expect(
      rows.map(({ name, last, lacks }) => [name, last?.outcome, last?.options.version, lacks?.run]),
    ).toEqual([
      ['a', 'failed', '3', runs.failed],
      ['c', 'succeeded', '2', runs.failed],
      ['d', 'succeeded', '2', runs.failed],
      ['b', 'succeeded', '3', undefined],
    ]);
    expect(await fleet.get(runs.retried)).toMatchObject({
      retries: [{ state: 'failed' }],
      retriedHosts: [{ name: 'a', state: 'repaired' }],
    });
  });

  it('are finished by resuming their runs, which leaves the finished hosts alone and cleans up again', async () => {
    const { fleet, runs } = await upgrade();
    const on = (did: readonly string[], host: string) => did.filter((one) => one.endsWith(` ${host}`));

    const { state, did } = await fleet.work(await fleet.resume(runs.failed));

    expect([state, on(did, 'a'), on(did, 'b')]).toEqual([
      'succeeded',
      ['fetch a', 'stop a', 'install a', 'start a'],
      [],
    ]);
    const second = await fleet.work(await fleet.resume(runs.retried));
    expect([second.state, on(second.did, 'a')]).toEqual(['succeeded', []]);
    expect((await fleet.work(await fleet.resume(runs.late))).did).toEqual(['install a', 'start a']);
    await fleet.work(await fleet.retry(runs.killed));
    expect((await listOpen(fleet)).map(({ run }) => run)).toEqual([runs.late, runs.undone]);
  });

  it('are not overwritten by an old run, or migrated after their cleanup has started them', async () => {
    const { fleet, runs } = await upgrade();

    await expect(fleet.resume(runs.overtaken)).rejects.toThrow('with version=5');
    await expect(fleet.resume(runs.undone)).rejects.toThrow('cannot be resumed');
  });
});

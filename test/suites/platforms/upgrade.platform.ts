/** Real daemons and commands of the last releases, and then those of this version, on one Redis. */
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { isOver, Runs } from '../../../src/core/engine/runs/runs.ts';
import type { LoggedEvent } from '../../../src/simulation/cloud/log.ts';
import { PREFIX } from '../../stored/installation.ts';
import { dumpFolder, dumpLastingKeys } from '../../stored/sample.ts';
import { eventually } from '../../support/engine.ts';
import { whatWentWrong } from '../../support/night-check.ts';
import { hasCommit, installRelease, isLater, REPOSITORY, releasesFrom } from './upgrade/release.ts';
import { openTwoMachines } from './upgrade/two-machines.ts';

const CAMPAIGN = 'reboot-hypervisors';
const READY = 'nightshift is ready';

describe.each(releasesFrom('0.9.0'))(
  'an upgrade from %s (needs its commit in the git history)',
  (release, commit) => {
    it.skipIf(!hasCommit(commit))(
      'waits for the old daemon, which obeys a halt, and then keeps that release out',
      async () => {
        const { start, redis, dir } = await openTwoMachines();
        const earlier = installRelease(commit);
        const old = start(earlier, 'a', 'daemon');
        await old.says(READY);

        const daemon = start(REPOSITORY, 'b', 'daemon');
        await daemon.says(`:${old.pid}"`);
        expect(await start(REPOSITORY, 'a', 'halt').ended).toEqual({
          exit: 0,
          output: expect.stringMatching(new RegExp(`received the request:\\s+\\S+:${old.pid}`)),
        });
        expect((await start(earlier, 'a', 'runs').ended).output).toContain('Halted');
        await old.kill();
        await daemon.says(READY);
        await daemon.kill();

        const stored = async () => [await dumpLastingKeys(redis, PREFIX), dumpFolder(join(dir, 'b'))];
        const before = await stored();
        // The first machine's state directory still has the old format, so there it is Redis that refuses.
        for (const machine of ['a', 'b'] as const)
          expect(await start(earlier, machine, 'daemon').ended).toEqual({
            exit: 78,
            output: expect.stringContaining('has data format 4'),
          });
        expect(await stored()).toEqual(before);
      },
    );

    it.skipIf(!hasCommit(commit))(
      'starts a stopped server, repeats nothing, and leaves a drained host disabled',
      async () => {
        const { start, redis, world, mails } = await openTwoMachines();
        const earlier = installRelease(commit);
        const runs = new Runs(redis, PREFIX);
        const events = <What extends LoggedEvent['what']>(what: What) =>
          world.log.filter((event): event is LoggedEvent & { what: What } => event.what === what);
        const run = async (root: string, ...args: string[]) =>
          expect(await start(root, 'a', ...args).ended).toMatchObject({ exit: 0 });
        const haveRebootsEnded = async () =>
          (await runs.open()).every(({ job, state }) => job === 'drain-hypervisor' || isOver(state));

        const [held, ...hosts] = ['hv01', 'hv02', 'hv03'];
        for (const hypervisor of Object.values(world.state.hypervisors)) {
          hypervisor.disabled = false;
          hypervisor.boot = { ...hypervisor.boot, kernel: '6.1.0-18-amd64' };
          hypervisor.kernels = ['6.1.0-18-amd64', '6.1.0-28-amd64'];
        }
        const old = start(earlier, 'a', 'daemon');
        await old.says(READY);
        await run(earlier, 'drain', held, '--reason', 'disk swap', '--until', '2d', '--go');
        // From 0.11.0 on, a row holds the maintenance, and its run ends.
        const drained = isLater('0.11.0', release) ? 'waiting' : 'succeeded';
        await eventually(
          'the drain',
          async () => (await runs.list({ job: 'drain-hypervisor' }))[0]?.state === drained,
        );
        for (const server of Object.values(world.state.servers))
          if (hosts.some((name) => world.named(name).host === server.host))
            server.metadata['nightshift:drain'] = 'stop';
        // From 0.11.0 on, a shutdown would wait two days for its notice.
        const withoutNotices = isLater('0.11.0', release) ? [] : ['--option', 'owners=false'];
        const campaign = ['run', CAMPAIGN, '--hosts', [held, ...hosts].join(), ...withoutNotices, '--go'];
        await run(earlier, ...campaign);
        const isDown = ({ hypervisor }: { hypervisor: string }) =>
          events('went down').some((down) => down.hypervisor === hypervisor);
        await eventually('a reboot with a stopped server', async () => {
          world.advance(world.now);
          return events('guest stopped').some(isDown);
        });
        await old.kill();
        const stopped = events('guest stopped').map(({ server }) => server);
        expect(events('guest started')).toEqual([]);
        for (const server of Object.values(world.state.servers)) delete server.metadata['nightshift:drain'];

        await start(REPOSITORY, 'a', 'daemon').says(READY);
        await eventually(
          'the interrupted night',
          async () => events('guest started').length >= stopped.length && haveRebootsEnded(),
        );
        await run(REPOSITORY, ...campaign);
        await eventually('the next night', haveRebootsEnded);

        const { log, state } = world;
        for (const what of ['guest stopped', 'guest started'] as const)
          expect(log.flatMap((event) => (event.what === what ? [event.server] : [])).toSorted()).toEqual(
            stopped.toSorted(),
          );
        expect(
          events('booted')
            .map(({ hypervisor }) => hypervisor)
            .toSorted(),
        ).toEqual(hosts);
        expect(
          Object.values(state.hypervisors).flatMap(({ name, disabled }) => (disabled ? [name] : [])),
        ).toEqual([held]);
        expect(events('uncordoned').map(({ hypervisor }) => hypervisor)).not.toContain(held);
        const night = {
          log,
          state,
          notes: [],
          report: undefined,
          handback: [`hypervisor ${held}`],
          outAtOnce: 1,
        };
        // The checker knows only campaigns, and not the drain that holds this host.
        expect(whatWentWrong(night)).toEqual([expect.stringContaining(`${held} is still disabled`)]);
        await eventually('the last mails', async () => (await redis.zcard(`${PREFIX}:outbox:due`)) === 0);
        const ids = mails.map(({ raw }) => /^Message-ID:\s*(\S+)/im.exec(raw)![1]);
        expect(ids).toEqual([...new Set(ids)]);
        // A new run would repeat a mail under another Message-ID.
        const bodies = mails.map(({ raw }) => raw.replace(/^.*?\r\n\r\n/s, '').replaceAll(/^--.*$/gm, ''));
        expect(bodies).not.toEqual([]);
        expect(bodies).toEqual([...new Set(bodies)]);
      },
    );
  },
);

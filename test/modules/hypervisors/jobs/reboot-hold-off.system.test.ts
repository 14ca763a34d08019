/** Alert silences and holdOff commands during a reboot, with a real Alertmanager and real SSH. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Clients } from '../../../../src/context.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { sshHosts } from '../../../../src/core/hosts/ssh/ssh.ts';
import { openAlertmanager } from '../../../../src/core/monitoring/alertmanager.ts';
import { hypervisor, server } from '../../../support/builders.ts';
import { openTestBed } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { HAS_ALERTMANAGER, startAlertmanager } from '../../../support/monitoring.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { openProcess, type Worked, type World, work } from '../../../support/run-job.ts';
import { startSshd } from '../../../support/sshd.ts';

async function reboot(world: World, options: Record<string, Json>): Promise<Worked> {
  const testBed = await openTestBed();
  onTestFinished(() => testBed.close());
  const process = await openProcess(testBed, REBOOT_JOBS, world, { place: 'held' });
  const id = await process.engine.create({
    job: 'reboot-hypervisor',
    options: { hypervisor: 'hv1', pollMs: 1, migrateAtLeastSeconds: 20, ...options },
    trigger: { kind: 'cli', by: 'kim' },
    acting: true,
  });
  return work(process, id);
}

describe.skipIf(!HAS_ALERTMANAGER)(
  'silences in a real Alertmanager, and holdOff commands over real SSH',
  () => {
    it('keeps the alert silence and the changes of a pre-reboot (holdOff) command in place only while the hypervisor reboots', async () => {
      const [monitor, sshd] = await Promise.all([startAlertmanager(), startSshd()]);
      try {
        const { user, userKey, port, dir } = sshd;
        const hosts = sshHosts({ user, key: userKey, port, knownHosts: [sshd.knownHosts()] });
        const alertmanager = openAlertmanager({ url: monitor.url });
        const file = join(dir, 'noout');
        const states = async () => {
          const silences = (await (await fetch(`${monitor.url}/api/v2/silences`)).json()) as {
            status: { state: string };
            matchers: { value: string }[];
          }[];
          return silences.map(({ status, matchers }) => `${status.state} ${matchers[0]?.value}`);
        };
        const during: unknown[] = [];
        const local = hosts.host('127.0.0.1');
        const watched: ReturnType<Clients['host']> = {
          run: async (argv, options) => {
            during.push(await states());
            return local.run(argv, options);
          },
        };
        const cloud = new FakeCloud([hypervisor('hv1'), hypervisor('hv2')], [server('a', 'hv1')]);
        cloud.hosts.get('hv2')!.kernel = '6.1.0-28';
        const world: World = {
          cloud,
          handback: new Map(),
          armed: true,
          monitoring: { alertmanager },
          site: new Map([['127.0.0.1', watched]]),
        };
        const filesAtReboot: boolean[] = [];
        cloud.onCall = (call) => {
          if (call === 'reboot hv1') filesAtReboot.push(existsSync(file));
        };

        const { run } = await reboot(world, {
          silences: [{ matchers: { instance: '{{ hypervisor }}(:.*)?' } }],
          holdOff: [{ name: 'noout', on: '127.0.0.1', before: ['touch', file], after: ['rm', '-f', file] }],
        });
        hosts.close();

        expect(run.notes.find(({ subject }) => subject === 'hypervisor hv1')?.verdict).toBe('done');
        expect(filesAtReboot).toEqual([true]);
        expect(during).toEqual([['active hv1(:.*)?'], ['active hv1(:.*)?']]);
        expect(existsSync(file)).toBe(false);
        expect(await states()).toEqual(['expired hv1(:.*)?']);
      } finally {
        sshd.stop();
        await monitor.stop();
      }
    });
  },
);

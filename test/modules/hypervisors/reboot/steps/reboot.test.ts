/** The reboot request, in a real shell, never reboots a host twice or while a guest is running. */

import { execFile } from 'node:child_process';
import { chmod, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { Context, StepScope } from '../../../../../src/context.ts';
import { REAL_TIMERS } from '../../../../../src/core/engine/clock.ts';
import type { Host } from '../../../../../src/core/hosts/host.ts';
import { withoutUpdate } from '../../../../../src/modules/hypervisors/obstacles/steps/ask-guards.ts';
import type { RebootSettings } from '../../../../../src/modules/hypervisors/options/reboot-options.ts';
import { guardHypervisorReboot } from '../../../../../src/modules/hypervisors/reboot/steps/guard-hypervisor-reboot.ts';
import { whyNotEmpty } from '../../../../../src/modules/hypervisors/reboot/steps/readiness/confirm-empty.ts';
import { rebootMachine, rebootRequest } from '../../../../../src/modules/hypervisors/reboot/steps/reboot.ts';
import { hypervisor } from '../../../../support/builders.ts';
import { FakeCloud } from '../../../../support/fake-cloud.ts';

describe('the request to reboot, in a real shell', () => {
  let bin: string;
  beforeEach(async () => {
    bin = await mkdtemp(join(tmpdir(), 'reboot-'));
    await haveGuests(0);
  });
  afterEach(() => rm(bin, { recursive: true }));

  /** Independent of what else runs on this machine. */
  async function haveGuests(count: number): Promise<void> {
    await writeFile(join(bin, 'grep'), `#!/bin/sh\necho ${count}\n`);
    await chmod(join(bin, 'grep'), 0o755);
  }

  /** Runs another command instead of the reboot. */
  async function run(bootId: string, command: string): Promise<{ exit: number; stdout: string }> {
    const [file = '', ...argv] = rebootRequest(bootId, command);
    return promisify(execFile)(file, argv, { env: { PATH: `${bin}:/usr/bin:/bin` } }).then(
      ({ stdout }) => ({ exit: 0, stdout }),
      ({ code, stdout }: { code: number; stdout: string }) => ({ exit: code, stdout }),
    );
  }

  it('runs the reboot command if the boot ID is unchanged', async () => {
    const bootId = (await readFile('/proc/sys/kernel/random/boot_id', 'utf8')).trim();

    expect(await run(bootId, 'echo rebooting')).toEqual({ exit: 0, stdout: 'rebooting\n' });
  });

  it('does not reboot if the boot ID has changed, so a host is never rebooted twice', async () => {
    expect(await run('2e71b8ff-31f3-43e1-aa43-4309d4c1f7aa', 'echo rebooting')).toEqual({
      exit: 75,
      stdout: '',
    });
  });

  it('does not reboot while a guest is running', async () => {
    const bootId = (await readFile('/proc/sys/kernel/random/boot_id', 'utf8')).trim();
    await haveGuests(1);

    expect(await run(bootId, 'echo rebooting')).toEqual({ exit: 76, stdout: '' });
  });

  it('passes on the exit code of a reboot command that fails', async () => {
    const bootId = (await readFile('/proc/sys/kernel/random/boot_id', 'utf8')).trim();

    expect(await run(bootId, 'exit 4')).toEqual({ exit: 4, stdout: '' });
  });
});

describe('a reboot request with an unknown outcome', () => {
  it.each([
    [undefined, 'will not start another hypervisor until you decide'],
    [{}, 'will continue with other hypervisors unless you stop it'],
  ])(
    "reports the hypervisor's state to an operator if it is unknown whether the reboot has started (assigned targets: %j)",
    async (assigned, others) => {
      const cloud = new FakeCloud([hypervisor('hv1')]);
      cloud.hosts.get('hv1')!.fault = 'unreachable';
      const options = { assigned, pollMs: 1, stopWithinSeconds: 0.01 };
      let verdict: unknown;
      const step = async (_: string, { verify }: { verify: (scope: object) => Promise<unknown> }) => {
        verdict = await verify({ signal: new AbortController().signal, timers: REAL_TIMERS });
      };
      const notes: unknown[] = [];
      const ctx = {
        cloud,
        options,
        step,
        host: (name: string) => cloud.host(name),
        note: (note: object) => void notes.push(note),
      };

      const runCtx = ctx as unknown as Context<RebootSettings>;
      const guard = guardHypervisorReboot(runCtx, {
        name: 'hv1',
        expected: { bootId: 'boot-1', serviceId: 'service-1' },
        backWithinMinutes: 0.001,
        hasStoppedServers: false,
        whyNotNow: async () => undefined,
      });

      await rebootMachine(
        runCtx,
        { name: 'hv1', bootId: 'boot-1', kernel: '6.1.0-28', mandate: withoutUpdate('unattended') },
        guard,
      );

      expect(notes).toEqual([
        {
          subject: 'hypervisor hv1',
          verdict: 'needs you',
          code: 'failed',
          why: 'it is unknown whether the host has rebooted. hv1 is not responding: connection refused',
        },
      ]);
      expect(verdict).toEqual({
        happened: 'unclear',
        evidence: `hv1 is not responding: connection refused. The hypervisor has no running servers and is disabled (by nightshift), and the campaign ${others}`,
      });
    },
  );
});

describe('the check that a hypervisor is empty', () => {
  afterEach(() => vi.restoreAllMocks());

  it.each([
    { what: 'is repeated after one slow response', seconds: [31, 2], obstacle: undefined },
    {
      what: 'fails if the second response is also slow',
      seconds: [31, 40],
      obstacle: {
        code: 'not-empty',
        facts: { finding: 'the check took 40 s, too long for a consistent result (30 s)' },
      },
    },
  ])(
    'limits how long it may take to check that a hypervisor is empty (the check $what)',
    async ({ seconds, obstacle }) => {
      const cloud = new FakeCloud([hypervisor('hv1', { disabled: 'ours' })]);
      const delays = [...seconds];
      let nowMs = 0;
      vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
      const run: Host['run'] = (argv, options) => {
        nowMs += (delays.shift() ?? 0) * 1000;
        return cloud.host('hv1').run(argv, options);
      };
      const ctx = { cloud, options: {}, disableReason: 'ours', host: () => ({ run }) };
      const scope = { signal: new AbortController().signal, table: () => ({ get: async () => undefined }) };

      const found = await whyNotEmpty(
        ctx as unknown as Context<RebootSettings>,
        'hv1',
        scope as unknown as StepScope,
      );

      expect(found).toEqual(obstacle);
      expect(delays).toEqual([]);
    },
  );
});

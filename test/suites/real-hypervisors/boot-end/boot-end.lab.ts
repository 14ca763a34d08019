/** The probe for the end of a boot, on a real systemd. With WRITE_SAMPLES=1, it records the answers for the quick tests. */
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { bootEndProbe, parseBootEnd } from '../../../../src/modules/hypervisors/machine/probes/boot-end.ts';
import { KERNEL_ARGUMENTS, LoneMachine } from './machine.ts';

const SAMPLES = new URL('../../../samples/boot-ends.json', import.meta.url);
const PANIC = 'echo c >/proc/sysrq-trigger';
const LOAD_CRASH_KERNEL = `kexec -p /vmlinuz --initrd=/initrd.img --append='${KERNEL_ARGUMENTS} nr_cpus=1 irqpoll reset_devices systemd.unit=after-panic.service'`;

const machine = new LoneMachine();
const samples: Record<string, { runningAt: number; stdout: string }> = {};

const ENDS = {
  reboot: () => machine.endBoot('reboot'),
  'a panic': () => machine.endBoot(PANIC),
  'a panic with kdump': async () => {
    await machine.run(LOAD_CRASH_KERNEL);
    await machine.endBoot(PANIC);
  },
  'a power cut': async () => {
    await machine.cutPower();
    await machine.powerOn();
  },
};
const USERS = {
  'a plain user': '--clear-groups',
  'a reader of the journal': '--groups systemd-journal',
};

function probe(groups: string, bootId: string): Promise<string> {
  const words = bootEndProbe(bootId).map((word) => `'${word.replaceAll("'", `'\\''`)}'`);
  return machine.run(
    `setpriv --reuid nightshift --regid nightshift ${groups} ${words.join(' ')} 2>/dev/null`,
  );
}

beforeAll(() => machine.powerOn());
afterAll(async () => {
  await machine.cutPower();
  if (process.env.WRITE_SAMPLES) writeFileSync(SAMPLES, `${JSON.stringify(samples, null, 2)}\n`);
});

describe.for(['persistent', 'volatile'])('with a %s journal', (storage) => {
  // Every watched boot follows a reboot by Nightshift.
  beforeAll(() =>
    machine.endBoot(`printf '[Journal]\\nStorage=${storage}\\n' >/etc/systemd/journald.conf; reboot`),
  );

  it.for(Object.entries(ENDS))('tells how a boot has ended after %s', async ([end, endBoot]) => {
    // A host has long written its boot to disk when Nightshift has finished checking it.
    const before = await machine.run(
      'journalctl --sync; sync; cat /proc/sys/kernel/random/boot_id; date +%s; sleep 1',
    );
    const [bootId = '', seconds] = before.split('\n');
    const runningAt = Number(seconds) * 1000;

    await endBoot();

    for (const [user, groups] of Object.entries(USERS)) {
      const stdout = await probe(groups, bootId);
      samples[`${end}, ${storage} journal, ${user}`] = { runningAt, stdout };
      expect(parseBootEnd({ stdout }, { bootId, runningAt }).kind, stdout).toBe(
        end === 'reboot' ? 'shutdown' : 'abrupt',
      );
      const hasJournal = storage === 'persistent' && user === 'a reader of the journal';
      expect(stdout.includes('JOB_TYPE='), stdout).toBe(hasJournal);
      if (end === 'a panic with kdump')
        expect(stdout).toMatch(/^reboot .*\nshutdown .*\nreboot .*\nreboot /m);
    }
  });
});

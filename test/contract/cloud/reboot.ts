/** Contract of a hypervisor that is rebooted over SSH, and of its guests. */
import { beforeAll, expect, it } from 'vitest';
import type { CommandResult } from '../../../src/core/hosts/host.ts';
import type { SshError } from '../../../src/core/hosts/ssh/ssh.ts';
import {
  BOOT_PROBE,
  type HostBoot,
  parseBoot,
} from '../../../src/modules/hypervisors/machine/probes/host-boot.ts';
import { guestsProbe, parseHostGuests } from '../../../src/modules/hypervisors/machine/probes/host-guests.ts';
import { needProbe, parseNeed } from '../../../src/modules/hypervisors/machine/probes/reboot-need.ts';
import { REBOOT_COMMAND } from '../../../src/modules/hypervisors/options/reboot-options.ts';
import { rebootRequest } from '../../../src/modules/hypervisors/reboot/steps/reboot.ts';
import type { Bench } from './bench.ts';

const LIMIT = { timeoutMs: 30_000 };

export function rebootContract(open: () => Bench): void {
  let bench: Bench;
  let name: string;
  let ids: Record<'runs' | 'asleep', string>;
  beforeAll(async () => {
    bench = open();
    name = bench.hv[1];
    const [runs, asleep] = await Promise.all([
      bench.create('runs', { on: name }),
      bench.create('asleep', { on: name }),
    ]);
    await bench.stop(asleep);
    ids = { runs, asleep };
  });

  const run = (...argv: string[]): Promise<CommandResult> => bench.hosts.host(name).run(argv, LIMIT);
  const boot = async () => parseBoot(await run('sh', '-c', BOOT_PROBE)) as HostBoot;
  const guests = async () => parseHostGuests(await run(...guestsProbe()));

  it("reads a hypervisor's running kernel and the kernel that boots next", async () => {
    const { kernels } = bench.side;
    const found = parseNeed(await run(...needProbe('auto')));
    const need = parseNeed(await run(...needProbe(`echo ${kernels.next}`)));

    expect(found.need).not.toBe('no');
    expect(need).toMatchObject({ need: 'yes', running: kernels.old, next: kernels.next });
  });

  it('lists running guests, but not stopped ones', async () => {
    const { body } = await bench.nova('GET', `/servers/${ids.runs}`);

    expect(await guests()).toMatchObject({
      known: true,
      domains: [body.server['OS-EXT-SRV-ATTR:instance_name']],
    });
  });

  it('returns the exit status of a command that runs on a hypervisor', async () => {
    expect(await run('sh', '-c', 'echo out; echo err >&2; exit 3')).toMatchObject({
      exit: 3,
      stdout: 'out\n',
      stderr: 'err\n',
    });
    expect(await run('no-such-program')).toMatchObject({ exit: 127, stdout: '' });
  });

  it('ignores a reboot request if the host has already rebooted since the request was made', async () => {
    const before = await boot();

    const { exit } = await run(...rebootRequest('00000000-0000-4000-8000-000000000000', REBOOT_COMMAND));

    expect(exit).toBe(75);
    expect(await boot()).toEqual(before);
  });

  it('a hypervisor drops SSH connections during a reboot, and comes back with a new boot ID and the next kernel', async () => {
    const before = await boot();
    const service = await bench.cloud.service(name);

    const lingering = run('sh', '-c', `${REBOOT_COMMAND}\nsleep 20\necho still here`);

    const broken: unknown = await lingering.catch((error: unknown) => error);
    expect(broken).toMatchObject({ name: 'SshError', sent: true });
    const refused = await bench.until(async () => {
      const error: unknown = await boot().catch((thrown: unknown) => thrown);
      expect(error).toMatchObject({ sent: false, retryable: true });
      return error as SshError;
    });
    expect(refused.message).toContain('ECONNREFUSED');
    const after = await bench.until(boot);
    expect(after).toMatchObject({
      bootId: expect.not.stringContaining(before.bootId),
      running: bench.side.kernels.next,
    });
    const back = await bench.until(async () => {
      const seen = await bench.cloud.service(name);
      expect(seen.up && seen.heardAt > service.heardAt).toBe(true);
      return seen;
    });
    expect(back).toMatchObject({ id: service.id, hypervisorId: service.hypervisorId });
  });

  it('a hypervisor reboot stops the guests, and Nova notices this only later', async () => {
    expect(await guests()).toMatchObject({ known: true, domains: [] });
    await bench.until(async () =>
      expect(await bench.serverOf(ids.runs)).toMatchObject({ status: 'SHUTOFF' }),
    );
    expect(await bench.serverOf(ids.asleep)).toMatchObject({ status: 'SHUTOFF' });
    expect(await bench.serverOf(ids.runs)).toMatchObject({ hypervisor: name });
    expect(await bench.cloud.allocatedOn(ids.runs)).toEqual([name]);
  });

  it('guests that were stopped by a reboot can be started again on request', async () => {
    await bench.until(async () => expect((await bench.act(ids.runs, { 'os-start': null })).status).toBe(202));

    await bench.until(async () => expect(await bench.serverOf(ids.runs)).toMatchObject({ status: 'ACTIVE' }));
    await bench.until(async () => expect(await guests()).toMatchObject({ domains: [expect.any(String)] }));
  });
}

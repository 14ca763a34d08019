/** Contract of disabling and enabling a hypervisor. */
import { beforeEach, expect, it } from 'vitest';
import type { Bench } from './bench.ts';
import type { CloudBench } from './cloud-bench.ts';

const REASON = 'nightshift reboot-hypervisors~20261124T224100Z: reboot for a new kernel';

export function cordonContract(open: () => CloudBench, api?: () => Bench): void {
  let bench: CloudBench;
  let name: string;
  beforeEach(async () => {
    bench = open();
    name = bench.hv[1];
    await bench.cloud.uncordon(name);
  });

  const seen = async () => (await bench.cloud.fleet()).hypervisors.find((each) => each.name === name);

  it('keeps the disable reason unchanged when a hypervisor is disabled repeatedly', async () => {
    const before = await bench.cloud.service(name);

    await bench.cloud.cordon(name, REASON);
    await bench.cloud.cordon(name, REASON);

    expect(await bench.cloud.service(name)).toMatchObject({ id: before.id, up: true, disabled: REASON });
  });

  it('stores the latest reason when a hypervisor is disabled twice', async () => {
    await bench.cloud.cordon(name, 'disk swap, ask Kim');
    await bench.cloud.cordon(name, REASON);

    expect(await bench.cloud.service(name)).toMatchObject({ disabled: REASON });
  });

  it('clears the disable reason when a hypervisor is enabled, even if it is enabled repeatedly', async () => {
    await bench.cloud.cordon(name, REASON);

    await bench.cloud.uncordon(name);
    await bench.cloud.uncordon(name);

    expect(await bench.cloud.service(name)).not.toHaveProperty('disabled');
  });

  it('Placement marks a disabled hypervisor with a trait', async () => {
    await bench.cloud.cordon(name, REASON);
    await bench.until(async () => expect((await seen())?.traits).toContain('COMPUTE_STATUS_DISABLED'));

    await bench.cloud.uncordon(name);

    await bench.until(async () => expect((await seen())?.traits).not.toContain('COMPUTE_STATUS_DISABLED'));
  });

  it('accepts a disable reason of 255 characters, but not one of 256', async () => {
    const longest = 'ä'.repeat(255);
    await bench.cloud.cordon(name, longest);
    const disabled = await bench.cloud.service(name);

    expect(disabled).toMatchObject({ disabled: longest });
    await expect(bench.cloud.cordon(name, 'x'.repeat(256))).rejects.toMatchObject({ retryable: false });
    expect(await bench.cloud.service(name)).toMatchObject({ disabled: longest });
  });

  if (api === undefined) return;

  const put = async (body: object) => {
    const { id } = await bench.cloud.service(name);
    return api().nova('PUT', `/os-services/${id}`, { body });
  };

  it.each([
    [
      { status: 'disabled', disabled_reason: 'x'.repeat(256) },
      expect.stringMatching(/^Invalid input for field\/attribute disabled_reason\. .* is too long$/),
    ],
    [{}, "No updates were requested. Fields 'status' or 'forced_down' should be specified."],
    [
      { status: 'enabled', disabled_reason: 'x' },
      "Specifying 'disabled_reason' with status 'enabled' is invalid.",
    ],
    [
      { status: 'disabled', disabled_reason: '' },
      expect.stringMatching(
        /^Invalid input .* disabled_reason. Value: . '' (is too short|should be non-empty)$/,
      ),
    ],
    [
      { status: 'away' },
      "Invalid input for field/attribute status. Value: away. 'away' is not one of ['enabled', 'disabled']",
    ],
  ])('rejects the compute service update %j', async (body, message) => {
    const refused = await put(body);

    expect([refused.status, refused.body]).toEqual([400, { badRequest: { code: 400, message } }]);
  });

  it('stores no reason if a hypervisor is disabled without one', async () => {
    await put({ status: 'disabled' });

    expect(await bench.cloud.service(name)).toMatchObject({ disabled: '' });
  });

  it('fails to disable an unknown compute service', async () => {
    const unknown = await api().nova('PUT', '/os-services/00000000-0000-4000-8000-000000000000', {
      body: { status: 'enabled' },
    });

    expect(unknown.status).toBe(404);
    expect(unknown.body.itemNotFound.message).toBe(
      'Service 00000000-0000-4000-8000-000000000000 could not be found.',
    );
  });

  it('lets only an administrator disable a hypervisor', async () => {
    const { id } = await bench.cloud.service(name);
    const token = await api().signIn(api().side.tenant);

    const { status, body } = await api().nova('PUT', `/os-services/${id}`, {
      body: { status: 'disabled' },
      token,
    });

    expect([status, body.forbidden.message]).toEqual([
      403,
      "Policy doesn't allow os_compute_api:os-services:update to be performed.",
    ]);
  });
}

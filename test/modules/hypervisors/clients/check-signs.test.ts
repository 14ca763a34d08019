/** What `check-config --connect` says about signs of life. */
import { tmpdir } from 'node:os';
import { expect, it } from 'vitest';
import { MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { checkSigns } from '../../../../src/modules/hypervisors/clients/check-signs.ts';
import { readSiteRules } from '../../../../src/modules/hypervisors/options/site-rules.ts';
import { openInProcessSimulator } from '../../../../src/simulation/cloud/simulator.ts';
import { connectInProcess } from '../../../../src/simulation/rehearse/environment.ts';

it.for([
  ['host', '/ovs-vsctl --timeout'],
  ['docker', '/docker exec openvswitch_vswitchd ovs-vsctl'],
  ['podman', '/podman exec openvswitch_vswitchd ovs-vsctl'],
] as const)(
  'names the rule for each sign that cannot be read, without failing, and reads all once they are added: %s',
  async ([libvirt, rule]) => {
    const simulator = openInProcessSimulator({ seed: 7, at: Date.now(), hypervisors: 6, servers: 30 });
    const { world, faults, inProcess } = simulator;
    const login = {
      name: 'hv01',
      user: 'nightshift',
      host: inProcess.host('hv01'),
      options: readSiteRules({}),
    };
    const check = () => checkSigns(connectInProcess(simulator, tmpdir()), login);
    world.advance(world.now + MINUTE_MS);
    world.named('hv01').setup = { libvirt, hasBfd: true, sudoRules: [] };
    faults.api.push({ service: 'network', answer: 403 });
    for (const { id } of world.listedOn('hv01'))
      faults.api.push({ service: 'compute', path: `/v2.1/servers/${id}/diagnostics`, answer: 403 });

    const { result, detail, fix = '' } = await check();

    expect([result, detail]).toEqual(['skipped', expect.stringMatching(/heartbeats.*port.*tunnels/)]);
    expect(fix).toMatch(/os-server-diagnostics.*get_port.*ovs-vsctl/);
    expect(fix).toContain(rule);
    faults.api.length = 0;
    world.named('hv01').setup = { libvirt, hasBfd: true, sudoRules: [fix.split('NOPASSWD: ')[1]!] };
    expect(await check()).toMatchObject({ result: 'ok', detail: expect.stringContaining('all signs') });
  },
);

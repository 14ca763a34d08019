/** Safeguards of a campaign that operators expect, such as budgets, breakers and notices, on the simulated cloud. */
import { afterEach, describe, expect, it } from 'vitest';
import type { FaultRule } from '../../../src/simulation/cloud/failures.ts';
import type { LoggedEvent } from '../../../src/simulation/cloud/log.ts';
import { stopAgent } from '../../../src/simulation/cloud/power.ts';
import type { Group, SimulatedServer } from '../../../src/simulation/cloud/state.ts';
import type { World } from '../../../src/simulation/cloud/world.ts';
import {
  guestsOn,
  hv,
  type Night,
  once,
  openNight,
  playNight,
  takeOut,
  type Wish,
} from '../../support/play-night.ts';
import type { Rehearsal } from '../../support/rehearsal.ts';

let rehearsal: Rehearsal | undefined;
afterEach(async () => {
  await rehearsal?.close();
  rehearsal = undefined;
});

async function night(wish: Wish): Promise<Night> {
  rehearsal = await openNight(wish);
  return playNight(rehearsal, wish);
}

/** Hypervisors with GPUs. */
const GPU_NIGHT = { hypervisors: 8, servers: 40, needs: ['hv07', 'hv08'] };
const withGpu = ({ state }: World): SimulatedServer[] =>
  Object.values(state.servers).filter(({ flavor }) => flavor === 'g1.gpu');

function group(world: World, policy: Group['policy'], members: readonly SimulatedServer[]): void {
  const id = 'a0000000-0000-4000-8000-000000000001';
  const { projectId = '', userId = '' } = members[0] ?? {};
  for (const member of members) world.join(member, { id, name: 'quorum', policy, projectId, userId });
}

describe('a campaign with safeguards', () => {
  it('disables a rebooted hypervisor again if it accepts no server, and does not move on to the next hypervisor', async () => {
    const { says, all, world } = await night({
      needs: ['hv01', 'hv02'],
      options: ({ state }) => ({ canary: { flavor: 'm1.small', image: state.image } }),
      prepare: (w) =>
        once(w, { what: 'uncordoned', to: 'hv01' }, () => {
          const { stock } = hv(w, 'hv01');
          Object.assign(hv(w, 'hv01'), { stock: { ...stock, ramMb: stock.reservedRamMb } });
        }),
    });

    expect(says('hv01')).toMatch(/^needs you: .*canary.*No valid host/);
    expect(hv(world, 'hv01').disabled).toBe(true);
    expect(all('booted')).toEqual(['hv01']);
  });

  it('a hypervisor is not rebooted if a step that precedes the reboot fails', async () => {
    const balancer = { name: 'balancer', on: 'hv03', before: ['sudo', 'systemctl', 'stop', 'haproxy'] };
    const { says, all, world } = await night({
      options: { holdOff: [{ ...balancer, after: ['true'] }] },
    });

    expect(says('hv01')).toMatch(
      /^given back: the holdOff command "balancer" failed\. .*Unit haproxy not found/,
    );
    expect(all('reboot asked')).toEqual([]);
    expect(hv(world, 'hv01').disabled).toBe(false);
  });

  it('a drain moves only the servers of its own hypervisor, each of them once', async () => {
    let its: string[] = [];
    const { log } = await night({
      prepare: (world) => {
        its = guestsOn(world, 'hv01').map(({ id }) => id);
      },
    });
    const asked = log.flatMap((each) => (each.what === 'migration asked' ? [each.server] : []));

    expect(asked.toSorted()).toEqual(its.toSorted());
  });

  it('servers with a passthrough device are reported first, and none of them is stopped', async () => {
    const { run, world, log } = await night({ ...GPU_NIGHT, options: { maxWaiting: 0 } });
    const said = run.report?.lines?.join('\n');
    const running = withGpu(world).filter(({ vmState }) => vmState === 'active');

    expect(running.length).toBeGreaterThan(1);
    for (const { name } of running) expect(said).toContain(name);
    expect(log).toEqual([]);
  });

  it('a server that is stopped for a reboot is down only while its own hypervisor is being rebooted', async () => {
    const { says, log, world } = await night({
      ...GPU_NIGHT,
      options: { allow: { stop: true }, owners: false },
      prepare: (w) => {
        for (const { metadata } of withGpu(w)) metadata['nightshift:drain'] = 'stop';
      },
    });
    const times = (name: string, ...kinds: LoggedEvent['what'][]): number[] =>
      log.flatMap((each) =>
        'hypervisor' in each && each.hypervisor === name && kinds.includes(each.what) ? [each.at] : [],
      );

    for (const name of GPU_NIGHT.needs) {
      const [begin = 0, end = 0] = times(name, 'cordoned', 'uncordoned');
      const [stops, starts] = [times(name, 'guest stopped'), times(name, 'guest started')];
      expect(says(name)).toMatch(/^done/);
      expect(stops.length).toBeGreaterThan(0);
      expect(starts).toHaveLength(stops.length);
      expect([...stops, ...starts].every((at) => at >= begin && at <= end)).toBe(true);
    }
    expect(withGpu(world).every(({ vmState, domain }) => domain?.running === (vmState === 'active'))).toBe(
      true,
    );
  });

  it.each(['hv01', 'hv02'])(
    "reboots the hypervisor that hosts Nightshift last, and migrates Nightshift's own server first (%s)",
    async (own) => {
      let self = '';
      const { all, says, world } = await night({
        needs: ['hv01', 'hv02'],
        prepare: (w) => {
          self = guestsOn(w, own)[0].id;
        },
        options: () => ({ self }),
      });

      expect(all('booted').at(-1)).toBe(own);
      expect(says(own)).toMatch(/^done/);
      expect(world.server(self)?.domain?.running).toBe(true);
      expect(world.server(self)?.host).not.toBe(own);
    },
  );

  it('operators get the outcome of the night in one mail', async () => {
    const { run, mails } = await night({});
    const [mail, ...more] = await mails();

    expect(more).toEqual([]);
    expect(mail?.to).toEqual(['ops@example.org']);
    expect(mail?.subject).toMatch(/] 1 hypervisor patched, nothing to do \(/);
    expect(mail?.text).toMatch(/hv01 got kernel .* and is back in service/);
    expect(run.report?.headline).toContain('1 was rebooted');
  });

  it('owners are notified a day before their server is stopped, and the server keeps running until then', async () => {
    const { says, run, log, world, mails } = await night({
      options: { allow: { stop: true }, owners: { noticeHours: 24 } },
      prepare: (w) => {
        guestsOn(w, 'hv01')[0].metadata['nightshift:drain'] = 'stop';
      },
    });
    const [server] = guestsOn(world, 'hv01');
    const [mail, ...more] = await mails();

    expect(says('hv01')).toMatch(/^held: it is too early to shut down .*Its owner must be notified first/);
    expect(run.notes.filter(({ verdict }) => verdict === 'told')).toHaveLength(1);
    expect(more).toEqual([]);
    expect(mail?.to).toEqual([server.metadata['owner']]);
    expect(mail?.text).toContain(server.name);
    expect(log).toEqual([]);
  });

  it('distinguishes hypervisors that are slow to drain, waiting for a server deletion, waiting for a server owner, or impossible to drain', async () => {
    const { says } = await night({
      hypervisors: 8,
      servers: 40,
      needs: ['hv01', 'hv02', 'hv04', 'hv07'],
      rules: [{ when: { hypervisor: 'hv01' }, what: 'slow', seconds: 200 }],
      options: { maxWaiting: 0 },
      prepare: (world) => {
        guestsOn(world, 'hv02')[0].locked = true;
        group(world, 'affinity', guestsOn(world, 'hv04').slice(0, 2));
      },
    });

    expect(says('hv01')).toMatch(/^done/);
    expect(says('hv02')).toMatch(/^held: the server .* is locked/);
    expect(says('hv04')).toMatch(/^held: .* by the affinity group quorum/);
    expect(says('hv07')).toMatch(/^held: the server .* has a GPU/);
  });

  it('the limit on reboots applies to the whole maintenance window, no matter how many campaigns run in it', async () => {
    const { all, says, again } = await night({
      needs: ['hv01', 'hv02'],
      options: { budgets: [{ per: 'window', atMost: 1 }] },
    });
    const second = await again();
    const [first = ''] = all('booted');
    const other = first === 'hv01' ? 'hv02' : 'hv01';

    expect(says(first)).toMatch(/^done/);
    expect(second.log).toEqual([]);
    expect(second.says(other)).toMatch(/^held: the budget of 1 per window is used up: 1 already attempted/);
  });

  it('a failed reboot stops every campaign until an operator resets the circuit breaker', async () => {
    const { again } = await night({
      hypervisors: 6,
      servers: 12,
      needs: ['hv01', 'hv02'],
      rules: [{ when: { nth: 1 }, what: 'old kernel' }],
      options: { maxFailed: 0 },
    });
    const second = await again();

    expect(second.log).toEqual([]);
    expect(second.run.report?.lines?.join('\n')).toMatch(/reset-breaker/);
  });

  it('skips a hypervisor if one of its servers in a strict server group has lost its last allowed migration target since planning', async () => {
    const { says, all } = await night({
      hypervisors: 6,
      servers: 12,
      needs: ['hv01', 'hv02'],
      prepare: (world) =>
        once(world, { what: 'uncordoned', to: 'hv02' }, () => {
          group(world, 'anti-affinity', [guestsOn(world, 'hv01')[0], guestsOn(world, 'hv03')[0]]);
          takeOut(world, 'hv02');
        }),
    });

    expect(says('hv02')).toMatch(/^done/);
    expect(says('hv01')).toMatch(/^held: server group quorum needs 2 hypervisors/);
    expect(all('cordoned')).toEqual(['hv02']);
  });

  it('resources that are allocated in Placement do not count as free, even if Nova lists no server on that hypervisor', async () => {
    const { says, log } = await night({
      prepare: (world) => {
        for (const [index, host] of ['hv02', 'hv03'].entries()) {
          const { ramMb } = world.used(host);
          const rest = 131_072 - 4096 - ramMb;
          world.book(`b0000000-0000-4000-8000-00000000000${index}`, {
            host,
            vcpus: 0,
            ramMb: rest,
            diskGb: 0,
          });
        }
      },
    });

    expect(says('hv01')).toMatch(/^held: to take its servers, .* lacks /);
    expect(log).toEqual([]);
  });

  it('the overall status of a night of reboots is that of its worst outcome', async () => {
    const { run, says } = await night({
      needs: ['hv01', 'hv02'],
      rules: [{ when: { nth: 2 }, what: 'failed unit' }],
      options: { backWithinMinutes: 3 },
    });

    expect([says('hv01'), says('hv02')].filter((said) => said.startsWith('done'))).toHaveLength(1);
    expect(run.state).toBe('failed');
    expect(run.report?.headline).toMatch(/1 was rebooted(,| and) 1 needs attention/);
  });

  it('disables a hypervisor again if it becomes unhealthy after its reboot, and does not move on to the next hypervisor', async () => {
    const { says, all, world } = await night({
      needs: ['hv01', 'hv02'],
      options: { soakMinutes: 10 },
      prepare: (w) => once(w, { what: 'uncordoned', to: 'hv01' }, () => stopAgent(w, hv(w, 'hv01'))),
    });

    expect(says('hv01')).toMatch(
      /^needs you: .*became unhealthy after its reboot\. Its compute service is down/,
    );
    expect(hv(world, 'hv01').disabled).toBe(true);
    expect(all('cordoned').filter((name) => name === 'hv02')).toEqual([]);
  });

  it('moves on to the next hypervisor only after the previous one has been healthy for some time', async () => {
    const { log } = await night({ needs: ['hv01', 'hv02'], options: { soakMinutes: 4 } });
    const back = log.find(({ what }) => what === 'uncordoned')?.at ?? Infinity;
    const next = log.findLast(({ what }) => what === 'cordoned')?.at ?? 0;

    expect(next - back).toBeGreaterThanOrEqual(4 * 60_000);
  });
});

describe('a campaign in a cloud with other services', () => {
  it.each<{ rules: FaultRule[]; verdict: RegExp }>([
    { rules: [], verdict: /^done/ },
    { rules: [{ what: 'old kernel' }], verdict: /^needs you/ },
  ])(
    'pauses automatic evacuation and alerts while a host is down, and restores them whatever the outcome ($verdict)',
    async ({ rules, verdict }) => {
      const agent = { name: 'HA agent', on: 'hv03', before: ['sudo', 'systemctl', 'stop', 'nova-compute'] };
      let wasOff: boolean | undefined;
      const { says, all, world } = await night({
        rules,
        options: { holdOff: [{ ...agent, after: ['sudo', 'systemctl', 'start', 'nova-compute'] }] },
        prepare: (w) =>
          once(w, { what: 'went down', to: 'hv01' }, () => {
            wasOff = hv(w, 'hv03').agent.since === null;
          }),
      });

      expect(says('hv01')).toMatch(verdict);
      expect(wasOff).toBe(true);
      expect(hv(world, 'hv03').agent.since).not.toBeNull();
      expect(all('service up')).toContain('hv03');
    },
  );

  it('no reboot is started while storage is unhealthy', async () => {
    const storage = { name: 'storage', run: ['systemctl', 'is-active', 'nova-compute'], on: 'hv03' };
    const { says, all, run } = await night({
      needs: ['hv01', 'hv02'],
      options: { gate: { services: false, commands: [storage], patienceMinutes: 5 } },
      prepare: (world) =>
        once(world, { what: 'uncordoned', to: 'hv01' }, () => stopAgent(world, hv(world, 'hv03'))),
    });

    expect(says('hv01')).toMatch(/^done/);
    expect(all('cordoned')).toEqual(['hv01']);
    expect(run.report?.lines?.join('\n')).toMatch(/The health check "storage" failed/);
  });
});

/**
 * Incidents during nights: interference by people and machines while a hypervisor is drained and rebooted, on the
 * simulated cloud in virtual time. See also `failures.test.ts` and `safeguards.test.ts`.
 */

import { afterEach, expect, it } from 'vitest';
import { beginSentence } from '../../../../src/common/text/sentence.ts';
import { type SiteWindow, WEEKDAYS } from '../../../../src/common/time/window.ts';
import { NEED_PROBE } from '../../../../src/modules/hypervisors/machine/probes/reboot-need.ts';
import {
  networkAgents,
  startNetworkAgent,
  stopNetworkAgent,
} from '../../../../src/simulation/cloud/api/network-agents.ts';
import type { FaultRule } from '../../../../src/simulation/cloud/failures.ts';
import { reboot } from '../../../../src/simulation/cloud/power.ts';
import type { World } from '../../../../src/simulation/cloud/world.ts';
import {
  guestsOn,
  hv,
  type Night,
  once,
  openNight,
  playNight,
  takeOut,
  type Wish,
} from '../../../support/play-night.ts';
import type { Rehearsal } from '../../../support/rehearsal.ts';

/** The night's first campaign. */
const RUN = 'reboot-hypervisors~20261124T223001Z';
const NIGHTLY: SiteWindow = {
  name: 'nightly',
  times: { open: '22:00', startBy: '04:00', backBy: '05:00', days: WEEKDAYS, except: [] },
  zone: 'UTC',
};

const WAITS = { owners: { otherwise: 'wait' } };

let rehearsal: Rehearsal | undefined;
afterEach(async () => {
  await rehearsal?.close();
  rehearsal = undefined;
});

async function night(wish: Wish): Promise<Night> {
  rehearsal = await openNight(wish);
  return playNight(rehearsal, wish);
}

it('a server that its owner starts just before the reboot keeps running', async () => {
  let started = '';
  const { says, world, all } = await night({
    prepare: (w) => {
      const [first] = guestsOn(w, 'hv01');
      started = first.id;
      first.vmState = 'stopped';
      w.run(first, { host: 'hv01', running: false });
    },
    site: (host) => ({
      host: (name) => ({
        run: (argv, options) => {
          const { world: w } = rehearsal!.simulator;
          if (argv[3] === 'reboot') w.run(w.server(started)!, { host: 'hv01', running: true });
          return host(name).run(argv, options);
        },
      }),
    }),
  });

  expect(says('hv01')).toBe('given back: a server was started on the hypervisor just before the reboot');
  expect(all('reboot asked')).toEqual([]);
  expect(world.server(started)?.domain?.running).toBe(true);
});

it('a hypervisor in a boot loop does not count as recovered, even if it responds between boots', async () => {
  let pending = 0;
  rehearsal = await openNight({
    prepare: (w) =>
      w.watch(() => {
        const last = w.log.at(-1);
        if (last?.what !== 'service up' || last.at !== w.now || pending === last.at) return;
        pending = last.at;
        const panicsAt = w.now + 14_000;
        void w.until(() => w.now >= panicsAt, panicsAt).then(() => reboot(w, hv(w, 'hv01')));
      }),
  });
  const run = await rehearsal.play('reboot-hypervisors', { backWithinMinutes: 10 });
  const { world } = rehearsal.simulator;

  expect(run.notes[0]).toMatchObject({ subject: 'hypervisor hv01', verdict: 'needs you' });
  expect(run.notes[0]?.why).toMatch(/The host has booted 1\d times during the checks$/);
  expect(hv(world, 'hv01').disabled).toBe(true);
});

it.each<{ how: string; rules: FaultRule[]; why: string }>([
  {
    how: 'and comes back',
    rules: [],
    why: 'it was rebooted, but not by this run, so any server that was still on it may be down',
  },
  {
    how: 'and stays down',
    rules: [{ what: 'never back' }],
    why: 'the host is no longer responding (connect ECONNREFUSED), so it is unknown whether it has stayed up',
  },
])(
  'does not report a hypervisor as unchanged if it goes down during the drain ($how)',
  async ({ rules, why }) => {
    rehearsal = await openNight({
      rules,
      prepare: (w) => once(w, { what: 'cordoned', to: 'hv01' }, () => reboot(w, hv(w, 'hv01'))),
    });
    const { report } = await rehearsal.play('reboot-hypervisors', {});

    expect(report?.headline).toBe('1 hypervisor needed a reboot. 1 needs attention.');
    expect(report?.lines?.[2]).toContain(`. ${beginSentence(why)}. It is still disabled`);
    expect(hv(rehearsal.simulator.world, 'hv01').disabled).toBe(true);
  },
);

it('a ten-minute Nova outage fails one drain and leaves no hypervisor disabled', async () => {
  const { says, world, run } = await night({
    needs: ['hv01', 'hv02'],
    servers: 6,
    prepare: (w) =>
      once(w, { what: 'cordoned', to: 'hv01' }, () => {
        const { api } = w.state.faults;
        const backAt = w.now + 10 * 60_000;
        api.push({ service: 'compute', answer: 503 });
        void w.until(() => w.now >= backAt, backAt).then(() => api.splice(0));
      }),
  });

  expect(says('hv01')).toMatch(/^given back: its servers cannot be listed\. GET .* to Nova returned 503/);
  expect(says('hv02')).toMatch(/^done/);
  expect([run.state, hv(world, 'hv01').disabled]).toEqual(['succeeded', false]);
});

it('a campaign starts no further reboot if a killed run has not cleaned up, and reports that run', async () => {
  const { says, all, run } = await night({
    needs: ['hv01', 'hv02'],
    prepare: (w) =>
      once(w, { what: 'booted', to: 'hv01' }, () => {
        void rehearsal!.control.kill(`${RUN}~hv01`, { by: 'kim', why: 'enough' });
      }),
  });

  expect(says('hv01')).toBe('needs you: killed by kim: enough');
  expect(run.report?.lines?.join('\n')).toContain('nightshift resume hv01');
  expect(all('cordoned')).toEqual(['hv01']);
});

it('a hypervisor that was left disabled is in every report and in one mail a week, even if it no longer needs a reboot', async () => {
  const { again, mails } = await night({
    rules: [{ when: { nth: 1 }, what: 'failed unit' }],
    options: { backWithinMinutes: 3 },
  });
  const second = await again();
  expect(await mails()).toHaveLength(1);
  await rehearsal!.pass(7 * 24 * 3_600_000);
  await again();
  const [, mail] = await mails();

  expect(second.run.report?.headline).toBe(
    'No hypervisor needed a reboot. 1 hypervisor failed earlier and still needs attention.',
  );
  expect(second.says('hv01')).toMatch(
    /^needs you: it failed on Tue 24 Nov 2026\. hv\S+ failed its checks\. The unit \S+ has failed/,
  );
  expect(mail?.subject).toContain('Reminder: 1 hypervisor');
  expect(mail?.text).toContain('nightshift resume hv01');
});

it.each<{ what: string; rules: FaultRule[]; options: object }>([
  { what: 'a reboot', rules: [{ when: { nth: 1 }, what: 'denied' }], options: {} },
  { what: 'an update', rules: [], options: { update: 'systemctl is-active ovn-controller' } },
])(
  'an operator can resume $what that has failed, even outside the maintenance window',
  async ({ rules, options }) => {
    const agent = (w: World) => networkAgents(hv(w, 'hv01'))[0]!;
    const prepare = (w: World) => stopNetworkAgent(w, agent(w));
    rehearsal = await openNight({ rules, prepare, site: () => ({ window: NIGHTLY }) });
    const { control, play, goOn, pass, simulator } = rehearsal;
    await play('reboot-hypervisors', { ...options });
    const id = `${RUN}~hv01`;
    await pass(12 * 3_600_000);
    startNetworkAgent(simulator.world, agent(simulator.world));
    await control.resume(id, { by: 'kim', why: 'may go on now' });
    const { report } = await goOn(id);

    expect(report?.headline).toMatch(/^hv01 is back in service\. It rebooted into kernel /);
    expect(simulator.world.now).toBeGreaterThan(Date.parse('2026-11-25T10:00Z'));
  },
);

it('a hypervisor is not rebooted a second time if it still reports that it needs a reboot', async () => {
  const { says, again } = await night({
    site: (host) => ({
      host: (name) => ({
        run: async (argv, options) => {
          const answer = await host(name).run(argv, options);
          const asks =
            argv[2] === NEED_PROBE && name === 'hv01' ? 'restarting=1\nrestarting:Reboot is required\n' : '';
          return { ...answer, stdout: answer.stdout + asks };
        },
      }),
    }),
  });
  const second = await again();

  expect(says('hv01')).toMatch(
    /^done: .*\. The host still reports that it needs a reboot\. needs-restarting reports/,
  );
  expect(second.says('hv01')).toMatch(
    /^held: the hypervisor was rebooted on Tue 24 Nov 2026 but still reports that it needs a reboot/,
  );
  expect(second.log).toEqual([]);
});

it('a waiting hypervisor has not failed if an operator takes it over', async () => {
  rehearsal = await openNight({ hypervisors: 8, servers: 40, needs: ['hv07'] });
  const { play, pass, engine, simulator } = rehearsal;
  await play('reboot-hypervisors', WAITS);
  takeOut(simulator.world, 'hv07');
  await pass(3_600_000);

  expect((await engine.runs.why('hypervisor hv07'))?.note).toMatchObject({
    verdict: 'held',
    why: 'disabled by somebody else: "disk swap, ask Kim"',
  });
});

it('a waiting hypervisor is not drained after an operator enables it', async () => {
  rehearsal = await openNight({ hypervisors: 8, servers: 40, needs: ['hv07'] });
  const { play, pass, engine, simulator } = rehearsal;
  const { world } = simulator;
  await play('reboot-hypervisors', WAITS);
  Object.assign(hv(world, 'hv07'), { disabled: false, disabledReason: null });
  for (const one of guestsOn(world, 'hv07').filter(({ flavor }) => flavor === 'g1.gpu'))
    world.run(Object.assign(one, { vmState: 'stopped' }), { host: 'hv07', running: false });
  const log = world.log.length;
  await pass(3_600_000);

  expect((await engine.runs.why('hypervisor hv07'))?.note).toMatchObject({
    verdict: 'given back',
    why: 'the hypervisor was enabled in the meantime, so new servers may be placed on it',
  });
  expect(world.log.slice(log)).toEqual([]);
});

it('a drain that takes all night is not followed by a reboot in the morning', async () => {
  const { says, all, world } = await night({
    rules: [{ what: 'slow', seconds: 3.1 * 3600 }],
    options: { migrateAtLeastSeconds: 4 * 3600, pollMs: 60_000 },
    site: () => ({ window: NIGHTLY }),
  });

  expect(says('hv01')).toBe(
    'given back: the drain was stopped. It takes ~30 min and would not be finished by 05:00 (window nightly)',
  );
  expect(all('reboot asked')).toEqual([]);
  expect(guestsOn(world, 'hv01')).toHaveLength(1);
});

it("an operator's decision made while a run is waiting takes effect when the run continues", async () => {
  rehearsal = await openNight({});
  const { control, play, goOn, pass, simulator } = rehearsal;
  const kim = { by: 'kim', why: 'looks into it' };
  const [since, until] = [0, 12].map((hours) =>
    new Date(simulator.world.now + hours * 3_600_000).toISOString(),
  );
  await control.setMode('freeze', kim);
  const { id, state } = await play('reboot-hypervisor', { hypervisor: 'hv01' });
  await control.setRow(
    { table: 'claims', key: 'hv01', value: { by: 'kim', reason: 'disks', since, until } },
    kim,
  );
  await pass(3_600_000);
  await control.setMode('', kim);
  const { report } = await goOn(id);

  expect(state).toBe('waiting');
  expect(report?.headline).toBe(
    'hv01 was not rebooted. Claimed by kim until Wed 25 Nov 2026 10:30 UTC: "disks".',
  );
  expect(simulator.world.log).toEqual([]);
});

it.each(['suspended', 'shelved', 'soft-delete'] as const)(
  'a server in the state %s stays on its hypervisor and does not block the reboot',
  async (vmState) => {
    const { says } = await night({
      prepare: (w) => {
        const [first] = guestsOn(w, 'hv01');
        first.vmState = vmState;
        w.run(first, { host: 'hv01', running: false });
      },
    });

    expect(says('hv01')).toMatch(/^done: it rebooted into kernel /);
  },
);

it('no machine is touched if the name of a hypervisor resolves to another machine', async () => {
  const { says, log, world } = await night({
    needs: ['hv01', 'hv03'],
    prepare: (w) => takeOut(w, 'hv03'),
    site: (host) => ({ host: (name) => host(name === 'hv01' ? 'hv03' : name) }),
  });

  expect(says('hv01')).toBe(
    'not checked: SSH connected to a different machine, whose hostname is hv03. Correct ssh.addresses or the DNS record of hv01',
  );
  expect(log).toEqual([]);
  expect(hv(world, 'hv03').boots).toBe(0);
});

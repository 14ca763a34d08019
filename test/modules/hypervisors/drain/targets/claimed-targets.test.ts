/** No server is planned onto a claimed hypervisor. If its room would spare a restart, the drain waits for the claim. */
import { expect, it } from 'vitest';
import { planBacklog } from '../../../../../src/modules/hypervisors/outlook/forecast/campaign-backlog.ts';
import { planReboots } from '../../../../../src/modules/hypervisors/planner/reboot-order.ts';
import { PlannedFleet } from '../../../../../src/modules/hypervisors/planner/room/planned-fleet.ts';
import { needsReboot } from '../../../../support/builders.ts';
import { NONE_AVOIDED } from '../../../../support/plan-input.ts';
import { question, type Site } from '../../support/plan-question.ts';

const UNTIL = Date.parse('2028-01-16T18:00Z');
const CLAIM = { by: 'kim', reason: 'disks', since: 0, until: UNTIL };

function asked(hosts: Parameters<typeof question>[0], site: Site = {}, until = UNTIL) {
  const avoided = { ...NONE_AVOIDED, claims: { spare: { ...CLAIM, until } } };
  return question(hosts, { needs: { from: needsReboot() }, avoided, ...site });
}

const ONLY_SPARE = { from: { db: 100 }, spare: {} };

it.each(['spare', 'spare.example.org'])(
  'plans no move to the empty %s while another hypervisor has room',
  (name) => {
    const input = asked({ from: { db: 100 }, [name]: {}, other: { web: 10 } });

    expect(new PlannedFleet(input).findDrain('from')?.places).toEqual(new Map([['db', 'other']]));
  },
);

it('waits for the claim, names it, and forecasts the reboot for its end', () => {
  const claims = [{ key: 'spare', by: 'kim', until: '2028-01-16T18:00:00.000Z' }];

  expect(planReboots(asked(ONLY_SPARE))).toMatchObject({
    order: [],
    held: [{ reasons: [{ code: 'room-claimed', facts: { claims } }] }],
  });
  expect(planBacklog(asked(ONLY_SPARE), 0)).toMatchObject({
    queue: [{ name: 'from', availableFrom: UNTIL }],
    blocked: [],
  });
});

it('uses the room once the claim has ended', () => {
  expect(planReboots(asked(ONLY_SPARE, {}, 0)).order).toMatchObject([{ name: 'from' }]);
});

it.each<[string, Parameters<typeof question>[0], Site, number | undefined]>([
  ['no server while the claimed host is in service', ONLY_SPARE, {}, undefined],
  [
    'no server if the claimed host could take one of two',
    { from: { a: 50, b: 50 }, spare: { c: 50 } },
    {},
    undefined,
  ],
  ['the server if the claimed host is full', { from: { db: 100 }, spare: { c: 100 } }, {}, 1],
  ['the server if the claimed host is disabled', ONLY_SPARE, { hosts: { spare: { disabled: 'repair' } } }, 1],
  ['the server if the claimed host is down', ONLY_SPARE, { hosts: { spare: { up: false } } }, 1],
])('restarts %s', (_, hosts, site, count) => {
  const input = asked(hosts, site);
  const candidates = input.fleet.servers.filter(({ hypervisor }) => hypervisor === 'from');

  expect(new PlannedFleet(input).findDrainWithRestarts('from', candidates)?.restarts?.length).toBe(count);
});

/** The preview of a way back counts the hosts that are away, and promises only the reboots that have a date. */
import { expect, it } from 'vitest';
import {
  ONLY_REJECTS,
  type ReturningMachine,
  reportWayBack,
  type WayBackPlan,
} from '../../../../../src/modules/hypervisors/campaign/go-back/way-back-report.ts';

const NOW = Date.parse('2027-01-11T23:00Z');
const RUNS_IT = { isController: false, runsIt: true };
const AWAY: ReturningMachine[] = ['hv1', 'hv2'].map((name) => ({
  ...RUNS_IT,
  name,
  isSilent: true,
  failure: { why: `${name} has refused the connection` },
}));

function preview(machines: readonly ReturningMachine[], dates: WayBackPlan['dates'] = {}) {
  const inOutage = { seen: {}, maintenance: { name: 'rack-b', from: NOW } };
  const view = {
    now: NOW,
    zone: 'UTC',
    site: { fixes: {} },
    hypervisors: [],
    campaignTimetable: { stoppedBy: [] },
    observed: new Map(AWAY.map(({ name }) => [name, inOutage])),
  } as unknown as WayBackPlan['view'];
  const nothing = {
    restarts: {},
    calledOff: [],
    keptVersions: [],
    obstructed: [],
    suspects: [],
    breakers: {},
  };
  const run = {
    kernel: '6.1.0-51',
    isPreview: true,
    run: 'r',
    start: NOW,
    only: undefined,
    controllersAt: undefined,
  };
  const report = reportWayBack({ ...nothing, ...run, machines, dates, view });
  return {
    ...report,
    itemsOf: (key: string) => report.sections.find((section) => section.key === key)?.items,
  };
}

it('counts the hosts of an outage among those that run the kernel, and gives them one item', () => {
  const need = { need: 'unclear', why: 'it is due' } as const;
  const others = ['hv3', 'hv4'].map((name) => ({ ...RUNS_IT, name, target: '6.1.0-50', need }));

  const { headline, code, itemsOf } = preview([...AWAY, ...others], { hv3: NOW + 1 });

  expect(headline).toContain('4 hypervisors run it. 2 of them are away for the outage of rack-b.');
  expect(itemsOf('not-pinned')).toMatchObject([{ subject: 'hv1 and hv2' }]);
  expect(itemsOf('this-run')).toMatchObject([{ facts: { machines: ['hv3'] } }]);
  expect(code).toBeUndefined();
});

it('says that a start only rejects the kernel if no host can go back', () => {
  expect(preview(AWAY)).toMatchObject({
    code: ONLY_REJECTS,
    headline: expect.stringContaining('No machine can go back now.'),
  });
});

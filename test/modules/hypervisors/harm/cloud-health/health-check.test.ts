/** The health check before each hypervisor: API latency, queries and alerts, with the value that each one showed. */
import { describe, expect, it } from 'vitest';
import {
  type Bounds,
  describeFailedHealthChecks,
  evaluateHealthChecks,
  NOTHING_WRONG,
  type Readings,
  toBaseline,
} from '../../../../../src/modules/hypervisors/harm/cloud-health/health-check.ts';
import type { CloudHealth } from '../../../../../src/modules/openstack/fleet/cloud.ts';

const limits = { errorServers: 0, services: 0, apiSeconds: 10 };
const broken = (...names: string[]) => names.map((id) => ({ id, name: id, hypervisor: 'hv4' }));
const openStack = (health: Partial<CloudHealth>, tookMs = 300): Readings => ({
  cloud: { health: { errors: [], down: [], ...health }, tookMs },
});
const red = (readings: Readings, more = {}, baseline = NOTHING_WRONG) =>
  describeFailedHealthChecks(evaluateHealthChecks(readings, { ...limits, ...more }, baseline));

describe('the health check before each hypervisor', () => {
  it('the health check before a reboot passes if no checks are configured', () => {
    expect(evaluateHealthChecks({}, limits, NOTHING_WRONG)).toEqual([]);
    expect(red({})).toBeUndefined();
  });

  it('reports the observed value of every health check', () => {
    expect(
      evaluateHealthChecks(
        {
          ...openStack({}),
          queries: [{ name: 'ceph', bounds: { below: 1 }, answer: [{ labels: {}, value: 0 }] }],
          commands: [
            { name: 'ok-to-stop', answer: { exit: 0, stdout: 'looking\nok to stop\n', stderr: '' } },
          ],
          alerts: [],
        },
        limits,
        NOTHING_WRONG,
      ),
    ).toEqual([
      { name: 'ERROR servers', passed: true, finding: 'no new ones since the start' },
      { name: 'down services and agents', passed: true, finding: 'no new ones since the start' },
      { name: 'API latency', passed: true, finding: 'OpenStack answered in 0.3 s, and the limit is 10 s' },
      { name: 'ceph', passed: true, finding: '0, below 1 as required' },
      { name: 'ok-to-stop', passed: true, finding: 'ok to stop' },
      { name: 'open alerts', passed: true, finding: 'none' },
    ]);
  });

  it.each<{
    what: string;
    health: Partial<CloudHealth>;
    at?: Partial<CloudHealth>;
    allowed?: object;
    finding: string | undefined;
  }>([
    {
      what: 'a new server in ERROR',
      health: { errors: broken('a') },
      finding: 'the health check "ERROR servers" failed. 1 is new since the start: a on hv4',
    },
    {
      what: 'a server that was already in ERROR at the start',
      health: { errors: broken('a') },
      at: { errors: broken('a') },
      finding: undefined,
    },
    {
      what: 'a new server in ERROR while another has recovered',
      health: { errors: broken('b') },
      at: { errors: broken('a') },
      finding: 'the health check "ERROR servers" failed. 1 is new since the start: b on hv4',
    },
    {
      what: 'the allowed number of servers in ERROR',
      health: { errors: broken('a', 'b') },
      allowed: { errorServers: 2 },
      finding: undefined,
    },
    {
      what: 'one more server in ERROR than allowed',
      health: { errors: broken('a', 'b', 'c') },
      allowed: { errorServers: 2 },
      finding:
        'the health check "ERROR servers" failed. 3 are new since the start: a on hv4, b on hv4 and c on hv4. The limit is 2',
    },
    {
      what: 'a server in ERROR while that check is turned off',
      health: { errors: broken('a') },
      allowed: { errorServers: false },
      finding: undefined,
    },
    {
      what: 'a service that went down',
      health: { down: ['nova-compute on cmp3', 'nova-conductor on ctl1'] },
      at: { down: ['nova-compute on cmp3'] },
      finding:
        'the health check "down services and agents" failed. 1 is new since the start: nova-conductor on ctl1',
    },
    {
      what: 'a network agent that went down',
      health: { down: ['neutron-dhcp-agent on cmp3', 'neutron-dhcp-agent on cmp4'] },
      at: { down: ['neutron-dhcp-agent on cmp3'] },
      finding:
        'the health check "down services and agents" failed. 1 is new since the start: neutron-dhcp-agent on cmp4',
    },
  ])(
    'runs the cloud health check before a reboot, given $what',
    ({ health, at = {}, allowed = {}, finding }) => {
      expect(red(openStack(health), allowed, toBaseline({ errors: [], down: [], ...at }))).toBe(finding);
    },
  );

  it.each([
    { tookMs: 10_000, finding: undefined },
    {
      tookMs: 10_040,
      finding: 'the health check "API latency" failed. OpenStack answered in 10.0 s, and the limit is 10 s',
    },
    {
      tookMs: 12_345,
      finding: 'the health check "API latency" failed. OpenStack answered in 12.3 s, and the limit is 10 s',
    },
  ])(
    'checks the API response time against its limit when OpenStack takes $tookMs ms to respond',
    ({ tookMs, finding }) => {
      expect(red(openStack({}, tookMs))).toBe(finding);
    },
  );

  it.each<{ bounds: Bounds; values: number[]; finding: string | undefined }>([
    { bounds: { below: 5 }, values: [4.9], finding: undefined },
    {
      bounds: { below: 5 },
      values: [5],
      finding: 'the health check "q" failed. The result was 5 (n=0), but must be below 5',
    },
    {
      bounds: { above: 5 },
      values: [5],
      finding: 'the health check "q" failed. The result was 5 (n=0), but must be above 5',
    },
    {
      bounds: { above: 1, below: 5 },
      values: [2, 6],
      finding: 'the health check "q" failed. The result was 6 (n=1), but must be above 1 and below 5',
    },
    {
      bounds: { below: 5 },
      values: [Number.NaN],
      finding: 'the health check "q" failed. The result was NaN (n=0), but must be below 5',
    },
    { bounds: { above: 5 }, values: [Infinity], finding: undefined },
    {
      bounds: { below: 5 },
      values: [],
      finding: 'the health check "q" failed. Prometheus returned no series',
    },
  ])(
    'compares a Prometheus query against the bounds $bounds when it returns $values',
    ({ bounds, values, finding }) => {
      const answer = values.map((value, n) => ({ labels: { n: String(n) }, value }));

      expect(red({ queries: [{ name: 'q', bounds, answer }] })).toBe(finding);
    },
  );

  it.each([
    { exit: 0, stdout: '', stderr: '', finding: undefined },
    {
      exit: 16,
      stdout: 'unsafe to stop osd.3\n\n',
      stderr: 'warning',
      finding: 'the health check "c" failed. The command exited with 16: "unsafe to stop osd.3"',
    },
    {
      exit: 2,
      stdout: '',
      stderr: 'no cluster\n',
      finding: 'the health check "c" failed. The command exited with 2: "no cluster"',
    },
    { exit: 1, stdout: '', stderr: '', finding: 'the health check "c" failed. The command exited with 1' },
  ])('evaluates a health check command that exits with $exit', ({ finding, ...answer }) => {
    expect(red({ commands: [{ name: 'c', answer }] })).toBe(finding);
  });

  it('names the first three firing alerts if there are many', () => {
    const alerts = ['1', '2', '3', '4', '5'].map((n) => ({
      name: 'OsdDown',
      labels: { alertname: 'OsdDown', ...(n !== '1' && { instance: `osd${n}` }) },
      since: '',
    }));

    expect(red({ alerts })).toBe(
      'the health check "open alerts" failed. 5 alerts are firing: OsdDown, OsdDown on osd2, OsdDown on osd3 and 2 more',
    );
  });

  it('treats a health check that cannot run as failed, and names all failed checks', () => {
    const trouble = 'no answer within 30 s';

    expect(
      red({
        cloud: { trouble },
        queries: [{ name: 'q', bounds: {}, answer: { trouble } }],
        commands: [{ name: 'c', answer: { trouble } }],
        alerts: { trouble },
      }),
    ).toBe(
      ['OpenStack', 'q', 'c', 'open alerts']
        .map((name, i) => `${i === 0 ? 'the' : 'The'} health check "${name}" failed. No answer within 30 s`)
        .join('. '),
    );
  });
});

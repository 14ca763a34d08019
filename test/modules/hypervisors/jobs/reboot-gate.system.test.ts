/** The health check before each hypervisor, with a real Prometheus, a real Alertmanager and commands over real SSH. */

import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { Json } from '../../../../src/core/engine/job.ts';
import { sshHosts } from '../../../../src/core/hosts/ssh/ssh.ts';
import { openAlertmanager } from '../../../../src/core/monitoring/alertmanager.ts';
import { openPrometheus } from '../../../../src/core/monitoring/prometheus.ts';
import { hypervisor } from '../../../support/builders.ts';
import { eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import {
  HAS_ALERTMANAGER,
  HAS_PROMETHEUS,
  startAlertmanager,
  startPrometheus,
} from '../../../support/monitoring.ts';
import { closedAddress } from '../../../support/ports.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { openProcess, type World, work } from '../../../support/run-job.ts';
import { startSshd } from '../../../support/sshd.ts';

let testBed: TestBed;
let place = 0;
let cloud: FakeCloud;
let world: World;

beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

beforeEach(() => {
  place += 1;
  cloud = new FakeCloud([hypervisor('hv1'), hypervisor('hv2')], []);
  world = { cloud, handback: new Map(), armed: true };
});

/** What a campaign that does not wait for its gate notes about it. */
async function noteOnGate(gate: Record<string, Json>): Promise<string | undefined> {
  const process = await openProcess(testBed, REBOOT_JOBS, world, { place: `gate-${place}` });
  const id = await process.engine.create({
    job: 'reboot-hypervisors',
    options: { pollMs: 1, gate: { patienceMinutes: 0, ...gate } },
    trigger: { kind: 'cli', by: 'kim' },
    acting: true,
  });
  const { run } = await eventually('the end of the night', async () => {
    const worked = await work(process, id);
    return worked.outcome !== 'waiting' && worked;
  });
  const note = run.notes.find(({ subject }) => subject === 'gate before hv1');
  return note && `${note.verdict}: ${note.why}`;
}

describe.skipIf(!HAS_ALERTMANAGER || !HAS_PROMETHEUS)(
  'health checks against real monitoring (needs prometheus and prometheus-alertmanager)',
  () => {
    let alertmanager: Awaited<ReturnType<typeof startAlertmanager>>;
    let prometheus: Awaited<ReturnType<typeof startPrometheus>>;
    beforeAll(async () => {
      [alertmanager, prometheus] = await Promise.all([startAlertmanager(), startPrometheus()]);
    });
    afterAll(() => Promise.all([alertmanager.stop(), prometheus.stop()]));
    beforeEach(() => {
      const monitoring = {
        alertmanager: openAlertmanager({ url: alertmanager.url }),
        prometheus: openPrometheus({ url: prometheus.url }),
      };
      world = { ...world, monitoring };
    });

    const fire = async (labels: Record<string, string>) => {
      await fetch(`${alertmanager.url}/api/v2/alerts`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify([{ labels }]),
      });
    };

    it('names the query, the command and the alert that fail the health check', async () => {
      const sshd = await startSshd();
      try {
        const { user, userKey, port } = sshd;
        const hosts = sshHosts({ user, key: userKey, port, knownHosts: [sshd.knownHosts()] });
        world = { ...world, site: new Map([['127.0.0.1', hosts.host('127.0.0.1')]]) };
        await fire({ alertname: 'OsdDown', severity: 'critical', instance: 'osd7' });

        const note = await noteOnGate({
          prometheus: [
            { name: 'quorum', query: 'vector(2)', above: 2 },
            { name: 'queues', query: 'vector(3)', below: 10 },
          ],
          commands: [
            { name: 'ok-to-stop', run: ['sh', '-c', 'echo "no: {{ shortname }}"; exit 16'], on: '127.0.0.1' },
            { name: 'ovn', run: ['true'], on: '127.0.0.1' },
          ],
          alerts: { matchers: { severity: 'crit.*' } },
        });

        hosts.close();
        expect(note).toBe(
          'red: the health check "quorum" failed. The result was 2, but must be above 2. The health check "ok-to-stop" failed. The command exited with 16: "no: hv1". The health check "open alerts" failed. 1 alert is firing: OsdDown on osd7',
        );
        expect(cloud.calls).toEqual([]);
      } finally {
        sshd.stop();
      }
    });

    it('fails the health check while Prometheus is not responding', async () => {
      world = {
        ...world,
        monitoring: { prometheus: openPrometheus({ url: `http://${await closedAddress()}` }) },
      };

      const note = await noteOnGate({ prometheus: [{ name: 'q', query: '1', above: 0 }] });

      expect(note).toMatch(
        /^red: the health check "q" failed. GET \S+ to Prometheus at 127\.0\.0\.1:\d+ .* ECONNREFUSED/,
      );
    });
  },
);

/** A real Alertmanager starts a job through the webhook that the manual describes. */
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { eventually } from '../../support/engine.ts';
import { startAlertmanager } from '../../support/monitoring.ts';
import { OPERATE, openTestServer } from './support/server.ts';

it('starts one run per alert, even though Alertmanager resends earlier alerts', async () => {
  const options = z.strictObject({ onlyHosts: z.array(z.string()) });
  const server = await openTestServer({
    jobs: { 'clean-logs': { summary: 'Clean up', options, run: async () => {} } },
    settings: `dryRun: false
jobs: { clean-logs: { armed: true } }
webhooks:
  disk-full:
    job: clean-logs
    go: true
    forEach: alerts
    when: { item.status: firing }
    options: { onlyHosts: "{{ item.labels.host }}" }
    key: "{{ item.fingerprint }} {{ item.startsAt }}"`,
  });
  onTestFinished(() => server.close());
  const alertmanager =
    await startAlertmanager(`route: { receiver: nightshift, group_wait: 0s, group_interval: 1s }
receivers:
  - name: nightshift
    webhook_configs:
      - url: ${server.url}/api/v1/webhooks/disk-full
        http_config: { authorization: { credentials: ${OPERATE} } }`);
  onTestFinished(() => alertmanager.stop());

  /** Fires an alert, and returns all runs as soon as one is for that host. */
  async function fire(host: string) {
    await fetch(`${alertmanager.url}/api/v2/alerts`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify([{ labels: { alertname: 'DiskFull', host } }]),
    });
    return eventually(`a run for ${host}`, async () => {
      const { runs } = await server.engine.runs.page({});
      return runs.some((run) => options.parse(run.options).onlyHosts.includes(host)) && runs;
    });
  }
  await fire('db01');

  // The second notification lists both alerts, and db01 first.
  expect(await fire('db02')).toMatchObject([
    { acting: true, options: { onlyHosts: ['db02'] } },
    { acting: true, options: { onlyHosts: ['db01'] } },
  ]);
});

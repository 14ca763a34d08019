/** How many new faults the health check tolerates, by default and with the limits of a site or a run. */
import { expect, it } from 'vitest';
import type { StepScope } from '../../../../../src/core/context.ts';
import { NOTHING_WRONG } from '../../../../../src/modules/hypervisors/harm/cloud-health/health-check.ts';
import { judgeReadings } from '../../../../../src/modules/hypervisors/harm/cloud-health/steps/judge-readings.ts';
import { healthCheckSettings } from '../../../../../src/modules/hypervisors/options/health-options.ts';
import { LAST_SEEN } from '../../../../../src/modules/hypervisors/tables/last-seen.ts';

interface Given {
  readonly hosts?: number;
  readonly gate?: object;
  /** The configured options of the campaign. */
  readonly site?: object;
  readonly request?: { readonly job: string; readonly options: object };
}

async function passes(
  { hosts = 12, gate = {}, site = {}, request }: Given,
  { errors = 0, down = 0 },
): Promise<boolean> {
  const names = (count: number): string[] => Array.from({ length: count }, (_, i) => `hv${i}`);
  const options = { gate: healthCheckSettings.parse(gate) };
  const ctx = { options, optionsOf: () => site, runId: 'r', trigger: { kind: 'cron' } };
  const scope = {
    now: () => new Date(0),
    requestOf: async () => request,
    table: (table: unknown) => ({
      all: async () => new Map(names(table === LAST_SEEN ? hosts : 0).map((name) => [name, {}])),
    }),
  } as unknown as StepScope;
  const health = {
    errors: names(errors).map((hypervisor) => ({ id: `on-${hypervisor}`, name: 'web', hypervisor })),
    down: names(down).map((host) => `nova-compute on ${host}`),
  };
  const results = await judgeReadings(ctx as never, scope, { cloud: { health, tookMs: 0 } }, NOTHING_WRONG);
  return results.every(({ passed }) => passed);
}

it.for<[number, Given]>([
  [2, {}],
  [7, { hosts: 700 }],
  [0, { site: { maxFailed: 0 } }],
  [0, { gate: { errorServers: 0 } }],
  [5, { gate: { errorServers: 5 }, site: { maxFailed: 0 } }],
  [4, { site: { maxFailed: 0 }, request: { job: 'reboot-hypervisors', options: { maxFailed: 4 } } }],
  // The option of this job counts migrations.
  [1, { site: { maxFailed: 1 }, request: { job: 'defragment-hypervisors', options: { maxFailed: 9 } } }],
])('tolerates %i new servers in ERROR with %j', async ([errors, given]) => {
  expect([await passes(given, { errors }), await passes(given, { errors: errors + 1 })]).toEqual([
    true,
    false,
  ]);
});

it('tolerates four new dead services by default', async () => {
  expect([await passes({}, { down: 4 }), await passes({}, { down: 5 })]).toEqual([true, false]);
});

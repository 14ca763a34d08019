/** Runs `upgrade-osism` on a small cloud, with the OSISM manager of a test. */
import rebootHypervisors from '../../../../../jobs/reboot-hypervisors.ts';
import scaleOsism from '../../../../../jobs/scale-osism.ts';
import upgradeOsism from '../../../../../jobs/upgrade-osism.ts';
import type { Clients } from '../../../../../src/context.ts';
import { isOver, type RunRecord } from '../../../../../src/core/engine/runs/runs.ts';
import { OsismSequenceSchema } from '../../../../../src/modules/osism/osism.ts';
import { clientsOver } from '../../../../support/clients.ts';
import { type DeathPoint, eventually, type TestBed, type TestEngine } from '../../../../support/engine.ts';
import { FakeCloud } from '../../../../support/fake-cloud.ts';
import type { OsismManager } from '../../support/osism-manager.ts';

export const SEQUENCE = {
  before: ['set manager_version'],
  commands: [
    { run: ['osism', 'reconciler', 'sync'], name: 'inventory' },
    { apply: 'keystone', action: 'upgrade', felt: 'everybody' },
    { apply: 'nova', action: 'upgrade', felt: 'customers' },
    { apply: 'cleanup-docker-images' },
  ],
} as const;
/** All commands that the manager receives, in order, without `osism`. */
export const ALL = [
  'reconciler sync',
  'apply -a upgrade keystone',
  'apply -a upgrade nova',
  'apply cleanup-docker-images -e ireallymeanit=yes',
];

export function engineOn(
  testBed: TestBed,
  manager: Pick<OsismManager, 'host'>,
  more: Partial<Clients> = {},
  deathAt?: (point: DeathPoint) => boolean,
): Promise<TestEngine<Clients>> {
  const clients = clientsOver({
    cloud: new FakeCloud([], []),
    host: () => manager.host,
    osism: { manager: 'manager1', sequence: async () => OsismSequenceSchema.parse(SEQUENCE) },
    ...more,
  });
  return testBed.engine<Clients>(
    { 'upgrade-osism': upgradeOsism, 'scale-osism': scaleOsism, 'reboot-hypervisors': rebootHypervisors },
    { clients, takeoverMs: 1000, ...(deathAt && { deathAt }) },
  );
}

export function begin(
  { engine }: TestEngine<Clients>,
  options: object = {},
  { acting = true, job = 'upgrade-osism' } = {},
): Promise<string> {
  return engine.create({
    job,
    options: { pollSeconds: 0.05, ...options },
    trigger: { kind: 'cli', by: 'kim' },
    acting,
  });
}

/** Works on the run until `look` returns true. */
export function workUntil(
  { engine }: TestEngine<Clients>,
  id: string,
  look: (run: RunRecord) => boolean,
): Promise<RunRecord> {
  return eventually('the run to come so far', async () => {
    await engine.work(id);
    const run = await engine.runs.get(id);
    return run !== undefined && look(run) && run;
  });
}

export function hasEnded({ state }: RunRecord): boolean {
  return isOver(state) || state === 'needs-decision';
}

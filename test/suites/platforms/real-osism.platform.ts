/** `upgrade-osism` and `scale-osism` with the real `osism` command, workers and Ansible. The tests build on each other. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Clients } from '../../../src/context.ts';
import { readOsismSequence } from '../../../src/modules/osism/clients/read-osism-sequence.ts';
import { listUpgradeCommands } from '../../../src/modules/osism/osism.ts';
import { ScaledCloud } from '../../modules/osism/jobs/support/osism-nodes.ts';
import { begin, engineOn, hasEnded, workUntil } from '../../modules/osism/jobs/support/osism-upgrade.ts';
import { openTestBed, type TestBed } from '../../support/engine.ts';
import { sectionItems } from '../../support/report-sections.ts';
import { PLATFORM_MS } from './support/job-daemon.ts';
import { HAS_OSISM, type RealOsism, startRealOsism, VAULT_PASSWORD } from './support/real-osism.ts';

const PASSWORD_FILE = '/opt/configuration/environments/.vault_pass';

describe.skipIf(!HAS_OSISM)('the real OSISM (needs OSISM_PROGRAMS)', { timeout: 2 * PLATFORM_MS }, () => {
  let testBed: TestBed;
  let manager: RealOsism;
  beforeAll(async () => {
    testBed = await openTestBed();
    manager = await startRealOsism();
  }, PLATFORM_MS);
  afterAll(async () => {
    await manager?.close();
    await testBed?.close();
  });

  async function run(
    job: string,
    options: object,
    { acting = true, clients }: { acting?: boolean; clients?: Partial<Clients> } = {},
  ) {
    const osism = { manager: 'manager1', sequence: readOsismSequence };
    const engine = await engineOn(testBed, manager, { osism, ...clients });
    return workUntil(engine, await begin(engine, { ...options, pollSeconds: 1 }, { job, acting }), hasEnded);
  }

  it('a dry run finds out whether Ansible accepts the vault password, and can read the images', async () => {
    await manager.sh(`echo wrong >${PASSWORD_FILE}`);
    const refused = await run('upgrade-osism', {}, { acting: false });
    await manager.sh(`echo '${VAULT_PASSWORD}' >${PASSWORD_FILE}`);
    const { error, report } = await run('upgrade-osism', {}, { acting: false });

    expect(refused.error).toContain(`${PASSWORD_FILE} does not decrypt`);
    expect(error).toBeUndefined();
    expect(sectionItems(report, 'notes').filter((note) => /Warning|vault/.test(note))).toEqual([]);
    expect(manager.plays).toEqual([]);
  });

  it('adds a node, and deploys the roles only to that node', async () => {
    const cloud = new ScaledCloud(manager);
    cloud.isNew = true;

    const { error } = await run('scale-osism', { add: 'hv1', roles: ['nova'] }, cloud);

    expect(error).toBeUndefined();
    expect(manager.plays).toEqual([
      'configuration ctl1,hv1',
      'operator hv1',
      'bootstrap hv1',
      'deploy nova hv1',
      'facts ctl1,hv1',
      'deploy prometheus ctl1',
      ...['hosts', 'sshconfig', 'known-hosts'].map((role) => `${role} ctl1,hv1`),
    ]);
  });

  it('drains a node, and stops the services only on that node', async () => {
    const cloud = new ScaledCloud(manager);
    const earlier = manager.plays.length;

    const { error } = await run('scale-osism', { remove: 'hv1' }, cloud);

    expect(error).toBeUndefined();
    expect(cloud.state.servers).toEqual({ a: 'ACTIVE on hv2' });
    expect(new Set(manager.plays.slice(earlier))).toEqual(
      new Set(['deploy ensure-no-instances hv1', 'disable-service hv1']),
    );
    expect(manager.told.at(-1)).toBe('network agent delete agent-1 agent-2');
  });

  it('runs the whole default sequence on a manager with encrypted secrets', async () => {
    const earlier = manager.plays.length;

    const upgrade = await run('upgrade-osism', {});

    expect(upgrade.error).toBeUndefined();
    const skipped = upgrade.notes
      .filter(({ verdict }) => verdict === 'skipped')
      .map(({ subject }) => subject);
    const expected = listUpgradeCommands(await readOsismSequence()).filter(
      ({ name, role, when }) =>
        role !== undefined &&
        (when === undefined || (when === 'offered' && !skipped.includes(`command ${name}`))),
    );
    expect(manager.plays.slice(earlier)).toEqual([
      'run.sh keypair localhost',
      'run.sh configuration manager1',
      'run.sh manager manager1 seed',
      'run.sh docker manager1',
      ...expected.map(({ name }) => `${name} ctl1,hv1`),
    ]);
    expect(await manager.sh('docker exec osism-ansible /ansible-vault.py')).toBe(VAULT_PASSWORD);
    expect(await manager.sh('cd /opt/configuration; find . -name .vault_pass')).toBe(
      './environments/.vault_pass',
    );
    expect(JSON.stringify([upgrade, testBed.logged])).not.toContain('horse');
  });
});

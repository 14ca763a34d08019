/** The whole default sequence from OSISM 9 to 10, over a real sshd, against recorded output of `osism`. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { readOsismSequence } from '../../../src/modules/osism/clients/read-osism-sequence.ts';
import { begin, engineOn, hasEnded, workUntil } from '../../modules/osism/jobs/support/osism-upgrade.ts';
import { OsismManager } from '../../modules/osism/support/osism-manager.ts';
import { openTestBed } from '../../support/engine.ts';

const PASSWORD = 'correct $horse';

it.each([
  ['a file', `${PASSWORD}\n`],
  ['a script', `#!/bin/sh\necho '${PASSWORD}'`],
])(
  'upgrades an OSISM site that has classic RabbitMQ queues and keeps its vault password in %s',
  async (_, vaultPass) => {
    const [testBed, manager] = await Promise.all([openTestBed(), OsismManager.start()]);
    onTestFinished(async () => {
      manager.close();
      await testBed.close();
    });
    manager.prepareUpgrade('10.1.0', PASSWORD);
    writeFileSync(join(manager.sshd.dir, 'state/queues'), 'required');
    manager.configure('infrastructure/configuration.yml', 'traefik_enable: true');
    const engine = await engineOn(testBed, manager, {
      osism: { manager: 'manager1', sequence: readOsismSequence },
    });
    const id = await begin(engine);
    const resume = async () => {
      await engine.engine.control.resume(id, { by: 'kim', why: 'repaired' });
      return workUntil(engine, id, hasEnded);
    };

    expect((await workUntil(engine, id, hasEnded)).error).toContain('.vault_pass is missing');
    expect(manager.told).toEqual([]);

    manager.configure('.vault_pass', vaultPass);
    expect((await resume()).error).toContain('RabbitMQ has only classic queues');
    expect(manager.told).toEqual([
      'run.sh configuration',
      'run.sh manager',
      'run.sh docker',
      'set vault password',
      'reconciler sync',
    ]);

    manager.configure('kolla/configuration.yml', 'om_rpc_vhost: openstack\nom_notify_vhost: openstack\n');
    const run = await resume();
    expect(run).toMatchObject({ state: 'succeeded' });
    expect(
      manager.told.filter((command) => /nova|rabbitmq$|prepare|traefik|netbox|heat|valkey/.test(command)),
    ).toEqual([
      'apply traefik',
      'apply -a pull rabbitmq',
      'apply -a pull nova',
      'apply -a upgrade rabbitmq',
      'migrate rabbitmq3to4 prepare',
      'apply -a config nova -l nova-conductor[0]',
      'apply nova-update-cell-mappings',
      'apply -a upgrade nova',
      'migrate rabbitmq3to4 delete nova',
    ]);
    expect(readFileSync(join(manager.sshd.dir, 'state/vault'), 'utf8')).toBe(PASSWORD);
    expect(JSON.stringify([run, testBed.logged])).not.toContain(PASSWORD);
  },
);

/** The commands of the shipped sequences that update the manager get the vault password, and the dry run checks it. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import type { RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import { readOsismSequence } from '../../../../src/modules/osism/clients/read-osism-sequence.ts';
import { openTestBed, type TestBed } from '../../../support/engine.ts';
import { OsismManager } from '../support/osism-manager.ts';
import { begin, engineOn, hasEnded, workUntil } from './support/osism-upgrade.ts';

const PASSWORD = 'correct $horse';
const SCRIPT = `#!/bin/sh\necho '${PASSWORD}'`;

let testBed: TestBed;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

let manager: OsismManager;
beforeEach(async () => {
  manager = await OsismManager.start();
});
afterEach(() => manager.close());

/** Runs a shipped sequence up to its command `vault`. */
async function updateManager(file: string, acting: boolean): Promise<RunRecord> {
  const shipped = await readOsismSequence(join(import.meta.dirname, '../../../../config/osism', file));
  const commands = shipped.commands.slice(0, shipped.commands.findIndex(({ name }) => name === 'vault') + 1);
  const engine = await engineOn(testBed, manager, {
    osism: { manager: 'manager1', sequence: async () => ({ ...shipped, commands }) },
  });
  return workUntil(engine, await begin(engine, {}, { acting }), hasEnded);
}

it.each([
  ['scs.yaml', '10.1.0', `${PASSWORD}\n`, ['configuration', 'manager', 'docker']],
  ['scs.yaml', '10.2.0', SCRIPT, ['configuration', 'manager', 'docker']],
  ['testbed.yaml', '10.1.0', SCRIPT, ['configuration', 'manager']],
] as const)('%s updates a manager with encrypted secrets to %s', async (file, release, vaultPass, plays) => {
  manager.prepareUpgrade(release, PASSWORD);
  manager.configure('.vault_pass', vaultPass);

  const run = await updateManager(file, true);

  expect(run).toMatchObject({ state: 'succeeded' });
  expect(manager.told).toEqual([...plays.map((play) => `run.sh ${play}`), 'set vault password']);
  expect(readFileSync(join(manager.sshd.dir, 'state/vault'), 'utf8')).toBe(PASSWORD);
  expect(readdirSync(join(manager.sshd.dir, 'configuration/environments/manager'))).not.toContain(
    '.vault_pass',
  );
  expect(JSON.stringify([run, testBed.logged])).not.toMatch(/horse|decrypted/);
});

it.each([
  [{}, 'environments/.vault_pass is missing'],
  [{ '.vault_pass': 'wrong horse' }, 'environments/.vault_pass does not decrypt'],
  [{ '.vault_pass': '#!/bin/sh\necho horse >&2; exit 1' }, 'environments/.vault_pass gave no vault password'],
  [{ '.vault_pass': SCRIPT, 'manager/.vault_pass': 'old horse' }, 'manager/.vault_pass does not decrypt'],
])('a dry run fails if the password files are %j', async (files, why) => {
  manager.prepareUpgrade('10.1.0', PASSWORD);
  for (const [file, text] of Object.entries<string>(files)) manager.configure(file, text);

  const run = await updateManager('scs.yaml', false);

  expect(run.error).toContain(why);
  expect(JSON.stringify([run, testBed.logged])).not.toContain('horse');
});

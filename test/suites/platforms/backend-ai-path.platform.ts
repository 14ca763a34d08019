/**
 * `upgrade-backend-ai` from 23.03.12 to 26.8.1, with the real Alembic on the recorded revision graph of every release.
 * pip and systemctl are those of `BackendAiCluster`.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { installPrograms, isDebian } from '../../../src/setup/install-prerequisites.js';
import { BackendAiCluster } from '../../modules/backend-ai/support/backend-ai-cluster.ts';
import { realRevisions } from '../../modules/backend-ai/support/backend-ai-revisions.ts';
import { openTestBed, type TestBed } from '../../support/engine.ts';
import { TEST_RUN } from '../../support/machine.js';
import { playUpgrade } from '../../support/play-upgrade.ts';
import { sectionItems } from '../../support/report-sections.ts';
import { ALEMBIC, alembicFiles, listApplied, revisionName } from './support/alembic.ts';

const RELEASES = realRevisions();
const ENVIRONMENT = '/home/bai/manager/.venv';
const pipName = (release: string) => release.replace(/\.0(\d)\./, '.$1.');

/** Points Alembic at the installed release. */
const CONFIGURE = `read -r version <"\${0%/bin/*}/backend.ai-manager"
cd "$CLUSTER"
printf '[alembic]\\nscript_location = wheel.%s/ai/backend/manager/models/alembic\\nsqlalchemy.url = sqlite:///sqlite\\n' $version >alembic.ini`;
const SERVER = join(import.meta.dirname, 'support/alembic-server.py');
/** As the backup command, it records what each upgrade has left in the database. */
const RECORD = `echo $(cat ${ENVIRONMENT}/backend.ai-manager; ${listApplied('"$CLUSTER/sqlite"')}) >>"$CLUSTER/applied"`;

function clusterWithAlembic(dir: string): BackendAiCluster {
  const [first, ...later] = [...RELEASES.keys()].map((release) => ({
    version: pipName(release),
    revisions: ['none'],
  }));
  const cluster = new BackendAiCluster(dir, [first!, ...later]);
  for (const [release, shipped] of RELEASES) {
    const folder = `wheel.${pipName(release)}/ai/backend/manager/models/alembic`;
    cluster.remove(folder);
    for (const [path, text] of Object.entries(alembicFiles(folder, shipped))) cluster.write(path, text);
  }
  const call = (command: string) =>
    `${CONFIGURE}; exec /usr/bin/python3 -S '${SERVER}' ${command} ${dir}/alembic`;
  const bin = `m1${ENVIRONMENT}/bin`;
  cluster.write(`${bin}/alembic`, `#!/bin/sh\n${call('alembic')} "$@"`);
  const schema = `if [ "$2" = schema ]; then ${call('apply-missing-revisions')} $4; fi`;
  cluster.write(`${bin}/backend.ai`, cluster.read(`${bin}/backend.ai`).toSpliced(1, 0, schema).join('\n'));
  return cluster;
}

describe.skipIf(!isDebian())('Backend.AI on its real revision graphs', { timeout: 60 * 60_000 }, () => {
  let testBed: TestBed;
  let alembic: ChildProcess;
  beforeAll(async () => {
    await installPrograms([ALEMBIC], TEST_RUN);
    testBed = await openTestBed();
    alembic = spawn('/usr/bin/python3', ['-B', SERVER, 'serve', join(testBed.stateDir, 'alembic')]);
    await once(alembic.stdout!, 'data');
  });
  afterAll(async () => {
    alembic?.kill();
    await testBed?.close();
  });

  it.each([
    ['by the last release of each line', true, 28, ['24.12.1', '26.7.0']],
    ['release by release', false, 130, ['24.12.0', '26.7.0']],
  ])(
    'upgrades Backend.AI %s, and no database migration is refused after the cluster has been stopped',
    async (_, shortest, count, downgrades) => {
      const cluster = clusterWithAlembic(testBed.stateDir);
      const sh = async (script: string) =>
        expect(await cluster.host('m1').run(['sh', '-c', script], { timeoutMs: 300_000 })).toMatchObject({
          exit: 0,
        });
      await sh(`${ENVIRONMENT}/bin/alembic upgrade head`);
      const questions = [...RELEASES.keys()].flatMap((to) => [
        `upgrade to ${to}`,
        ...(downgrades.includes(to) ? [] : [`${to}: by hand`]),
      ]);

      const run = await playUpgrade(testBed, cluster, {
        release: '26.8.1',
        options: { shortest },
        backup: ['sh', '-c', RECORD],
        answers: Object.fromEntries(questions.map((key) => [key, 'yes'])),
      });
      for (const to of downgrades) {
        const { report } = await run.waits(`manual steps for ${to}`);
        // The operator does what the plan announced before the first stop.
        const step = sectionItems(report, 'manual').find((item) => item.startsWith(`${to}: Downgrade`)) ?? '';
        expect(step).toMatch(/The downgrade (loses no|damages) data/);
        await sh(`${ENVIRONMENT}/bin/${/alembic downgrade \w+/.exec(step)![0]}`);
        await run.answer(`${to}: by hand`, 'yes');
      }

      expect((await run.end()).error).toBeUndefined();
      await sh(RECORD);
      const complete = [...RELEASES].map(([release, { revisions }]) =>
        [pipName(release), ...revisions.map(({ id }) => revisionName(id)).toSorted()].join(' '),
      );
      expect(cluster.read('applied')).toHaveLength(count + 1);
      expect(cluster.read('applied').filter((state) => !complete.includes(state))).toEqual([]);
      expect(cluster.state[0]).toBe('manager 26.8.1 runs');
    },
  );
});

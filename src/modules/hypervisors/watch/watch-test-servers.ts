/** Finds the test servers that a run could not delete, because it was killed or lost, or because Nova was away. */

import { HOUR_MS, MINUTE_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { isOver } from '../../../core/engine/runs/runs.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { handbackDir, readHandback } from '../../../core/installation/handback.ts';
import { mayDrain } from '../../openstack/fleet/may-drain.ts';
import { nameTestServer } from '../../openstack/fleet/test-servers.ts';
import { CHECK_JOB } from '../names/jobs.ts';
import { readSiteRules } from '../options/site-rules.ts';
import { TEST_SERVER_SUBJECT } from '../tables/hand-back.ts';
import type { Due, Watch } from './watch-loop.ts';

export function testServerWatch({ config, clientsOf, engine }: BackgroundContext): Watch {
  /** Each test server has a hand-back file, but that gets lost with its machine. So a new daemon asks Nova anyway. */
  let mayHaveServers = mayDrain(config);

  async function* findDue(now: EpochMs): AsyncIterable<Due> {
    const { runs } = engine();
    const files = (await readHandback(handbackDir(config.stateDir))).filter(({ subject }) =>
      subject.startsWith(TEST_SERVER_SUBJECT),
    );
    if (files.length === 0 && !mayHaveServers) return;
    const ended: typeof files = [];
    for (const file of files)
      if (isOver((await runs.state(file.run)) ?? 'running') || (await runs.isAbandoned(file.run)))
        ended.push(file);

    const clients = clientsOf(CHECK_JOB);
    const servers = await clients.cloud.testServers();
    mayHaveServers = servers.length > 0;
    // A younger server may belong to another installation with the same user.
    const { timeoutSeconds = 0 } = readSiteRules(clients).canary || {};
    const createdBefore = now - Math.max(HOUR_MS, 2 * timeoutSeconds * 1000);
    for (const { run, subject } of ended)
      if (!servers.some(({ name }) => name === nameTestServer(run)))
        yield { kind: 'delete-file', run, subject };
    const testServers = servers
      .filter(
        ({ name, createdAt }) =>
          Date.parse(createdAt) < createdBefore || ended.some(({ run }) => nameTestServer(run) === name),
      )
      .map(({ id }) => id);
    if (testServers.length === 0 || config.dryRun) return;
    const due = { job: CHECK_JOB, key: testServers.join(), repeatAfterMs: HOUR_MS, options: { testServers } };
    yield { kind: 'new-run', ...due, trigger: { kind: 'cron' } };
  }

  return { what: 'delete the test servers that runs have left behind', everyMs: 5 * MINUTE_MS, findDue };
}

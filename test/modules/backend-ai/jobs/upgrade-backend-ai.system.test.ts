/** Upgrades of a fake Backend.AI cluster over SSH: approval, sessions, migrations, and recovery from failures. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { SiteWindow } from '../../../../src/common/time/window.ts';
import { sshHosts } from '../../../../src/core/hosts/ssh/ssh.ts';
import { type DeathPoint, eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { openAround } from '../../../support/open-window.ts';
import { playUpgrade } from '../../../support/play-upgrade.ts';
import { sectionItems } from '../../../support/report-sections.ts';
import { startSshd } from '../../../support/sshd.ts';
import { BackendAiCluster, MAJOR, MINORS, NEW, OLD, type Release } from '../support/backend-ai-cluster.ts';

let testBed: TestBed;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

const LAST = MINORS[2];
const OTHER_PYTHON = '==3.13.*';

const clusterOf = (...releases: readonly [Release, ...Release[]]) =>
  new BackendAiCluster(testBed.stateDir, releases);

/** Actions of one upgrade in order, without the parallel installations. */
const STOPPED = ['stop backendai-webserver', 'stop backendai-agent', 'stop backendai-manager'];
const STARTED = ['start backendai-manager', 'start backendai-agent', 'start backendai-webserver'];
const actionsOf = (cluster: BackendAiCluster): readonly string[] =>
  cluster.read('acts').filter((act) => !act.startsWith('install '));
const installsOf = (cluster: BackendAiCluster): readonly string[] =>
  cluster
    .read('acts')
    .filter((act) => act.startsWith('install '))
    .toSorted();

const allOf = (version: string, state: 'runs' | 'stopped'): readonly string[] =>
  ['manager', 'webserver', 'agent'].map((name) => `${name} ${version} ${state}`);

const MAJOR_INSTALLS = [
  'install backend.ai-accelerator-cuda-open==24.09.0',
  'install backend.ai-agent==24.09.0',
  'install backend.ai-manager==24.09.0',
  'install backend.ai-webserver==24.09.0',
];

describe('upgrading Backend.AI', () => {
  it('installs minor Backend.AI releases one at a time after a single approval', async () => {
    const cluster = clusterOf(...MINORS);

    const { error, report } = await (await playUpgrade(testBed, cluster)).end();

    expect(error).toBeUndefined();
    expect(report?.headline).toBe(
      'Backend.AI has been upgraded to 24.03.11, and all components passed their health checks.',
    );
    expect(cluster.state).toEqual(allOf('24.3.11', 'runs'));
    const first = [...STOPPED, 'save the database', ...STARTED];
    const second = [...STOPPED, 'save the database', 'migrate r4', ...STARTED];
    expect(actionsOf(cluster)).toEqual(['sessions frozen', ...first, ...second, 'sessions running']);
    const again = await (await playUpgrade(testBed, cluster)).end();
    expect(again.report?.headline).toBe('Backend.AI 24.03.11 is already installed.');
  });

  it('a dry run reports the Backend.AI upgrade plan with its manual steps, and changes nothing', async () => {
    const cluster = clusterOf(...MINORS, MAJOR);

    const { error, report } = await (
      await playUpgrade(testBed, cluster, { release: '24.9.0', acting: false })
    ).end();

    expect(error).toBeUndefined();
    expect(report?.headline).toBe(
      'Upgrading Backend.AI from 24.03.9 to 24.09.0 takes 3 upgrades (1 major). The cluster will be down for ~3 h 40 min in total.',
    );
    expect(sectionItems(report, 'manual')[0]).toMatch(/^24\.09\.0: .* PostgreSQL from 15\.1 to 16\.3/);
    expect(cluster.read('acts')).toEqual([]);
  });

  it('a major upgrade waits for the manual steps, and applies the revisions that Alembic would skip', async () => {
    const cluster = clusterOf(LAST, MAJOR);

    const run = await playUpgrade(testBed, cluster, { release: '24.09.0' });
    const { error } = await run.end();

    expect(error).toBeUndefined();
    expect(await run.labels()).toMatchObject({
      'look at what runs there': 'Check the compute sessions and plan the upgrades',
      '24.09.0: see whether it can be installed': 'Check that 24.09.0 can be installed',
      '24.09.0: take no new sessions': 'Stop accepting compute sessions',
      '24.09.0: look again': 'Check the installed release and the database',
      '24.09.0: stop again': 'Make sure that all components are still stopped',
      '24.09.0: see what the database lacks': 'Find the revisions of 24.09.0 that Alembic would skip',
      'take new sessions in 24.09.0': 'Accept compute sessions again',
    });
    expect(cluster.state).toEqual(allOf('24.9.0', 'runs'));
    const work = ['save the database', ...STOPPED, 'migrate r3', 'migrate r5'];
    expect(actionsOf(cluster)).toEqual([
      'sessions frozen',
      ...STOPPED,
      ...work,
      ...STARTED,
      'sessions running',
    ]);
    expect(installsOf(cluster)).toEqual(MAJOR_INSTALLS);
    expect(cluster.read('heads')).toEqual(['r5']);
  });

  it('refuses to upgrade if the components have different releases installed', async () => {
    const cluster = clusterOf(...MINORS);
    cluster.write('a1/home/bai/agent/.venv/backend.ai-agent', '24.3.10');

    const { error } = await (await playUpgrade(testBed, cluster)).end();

    expect(error).toBe(
      'the upgrade was not started. The components have different releases installed: manager on m1 and webserver on m1 (24.03.9) and agent on a1 (24.03.10). If an earlier upgrade failed, resume its run. To find that run: nightshift runs --job upgrade-backend-ai',
    );
    expect(cluster.read('acts')).toEqual([]);
  });

  it('does not start a Backend.AI upgrade without approval', async () => {
    const cluster = clusterOf(...MINORS);

    const run = await (
      await playUpgrade(testBed, cluster, { answers: { 'upgrade to 24.03.10': 'no' } })
    ).end();

    expect(run).toMatchObject({
      state: 'succeeded',
      report: {
        code: 'not-approved',
        sections: [{ key: 'answer', text: 'kim answered no: "read it all".' }],
      },
    });
    expect(cluster.read('acts')).toEqual([]);
  });

  it('does not start the upgrade if the backup command does not exist', async () => {
    const cluster = clusterOf(...MINORS);

    const run = await playUpgrade(testBed, cluster, { backup: ['/usr/local/bin/save-database'] });

    expect((await run.end()).error).toMatch(
      /^the upgrade was not started\. The backup command \/usr\/local\/bin\/save-database was not found on m1/,
    );
    expect(cluster.read('acts')).toEqual([]);
  });
});

describe('the upgrade plan', () => {
  const plan = async (cluster: BackendAiCluster, options: object = {}) =>
    (await playUpgrade(testBed, cluster, { acting: false, options })).end();

  it('the plan shows the migrations and manual steps of every upgrade', async () => {
    const { report } = await plan(clusterOf(MINORS[0], MINORS[1], { ...LAST, python: OTHER_PYTHON }));

    expect(report?.sheet?.rows.map((row) => row.slice(-2))).toEqual([
      ['unchanged', 'none'],
      ['1 revision', '1 step'],
    ]);
    expect(sectionItems(report, 'manual')[0]).toMatch(/^24\.03\.11: .* with Python ==3\.13\.\*/);
  });

  it('refuses the upgrade if a plugin is not available for a later release', async () => {
    const cluster = clusterOf(...MINORS);
    cluster.write('published.backend.ai-accelerator-cuda-open', '24.3.10, 24.3.9');

    expect((await plan(cluster)).error).toMatch(
      /index that a1 uses does not have backend\.ai-accelerator-cuda-open 24\.03\.11\. .*release=24\.03\.10$/,
    );
  });

  it('refuses the upgrade if a later minor release cannot migrate the database', async () => {
    const { error } = await plan(clusterOf(MINORS[0], MINORS[1], { ...LAST, revisions: ['r1'] }));

    expect(error).toMatch(
      /^the upgrade was not started\. The 24\.03\.10 database has 1 Alembic revision that 24\.03\.11 does not recognize/,
    );
  });

  it("asks for the agent watcher's access token before a patch release that needs it, unless the token is already set", async () => {
    const cluster = clusterOf({ ...LAST, version: '26.4.10' }, { ...LAST, version: '26.4.11' });
    cluster.write('a1/runs.backendai-watcher', '');
    const options = { components: { ...cluster.components, 'agent-watcher': ['a1'] } };

    expect(sectionItems((await plan(cluster, options)).report, 'manual')[0]).toMatch(
      /^26\.4\.11: Set a token/,
    );
    cluster.write('token', 'secret');
    expect(sectionItems((await plan(cluster, options)).report, 'manual')).toEqual([]);
  });

  it('warns about a component that is unreachable at its default URL, and fails if it is unreachable at a configured URL', async () => {
    const cluster = clusterOf(MINORS[1], LAST);
    cluster.write('a1/http.6003', 'closed');

    expect(sectionItems((await plan(cluster)).report, 'before')[0]).toMatch(
      /^The health check cannot reach agent on a1, /,
    );
    expect((await plan(cluster, { health: { agent: 'http://{{ host }}:6003/' } })).error).toMatch(
      /^Backend\.AI was not stopped, .* for agent on a1\. http:\/\/a1:6003\/: curl: \(7\)/,
    );
  });
});

describe('restarting the old release', () => {
  it('restarts the old Backend.AI release if the backup fails', async () => {
    const cluster = clusterOf(...MINORS);

    const run = await (
      await playUpgrade(testBed, cluster, { backup: ['sh', '-c', 'echo no space left; exit 1'] })
    ).end();

    expect(run.error).toMatch(
      /no space left.*\. Nothing was installed, and all components are running 24\.03\.9 again$/,
    );
    expect(cluster.state).toEqual(allOf('24.3.9', 'runs'));
  });

  it('restarts the old release if the manual steps are not confirmed', async () => {
    const cluster = clusterOf(LAST, MAJOR);
    const answers = { 'upgrade to 24.09.0': 'yes', '24.09.0: by hand': 'no' } as const;

    const run = await (await playUpgrade(testBed, cluster, { release: '24.09.0', answers })).end();

    expect(run.error).toMatch(
      /^the manual steps were not confirmed\. .* all components are running 24\.03\.11 again$/,
    );
    expect(cluster.state).toEqual(allOf('24.3.11', 'runs'));
    expect(cluster.read('status')).toEqual(['running']);
  });

  it('restarts the old release if the run is cancelled while the cluster is stopped', async () => {
    const cluster = clusterOf(LAST, { ...MAJOR, python: OTHER_PYTHON });
    const answers = { 'upgrade to 24.09.0': 'yes' } as const;
    const run = await playUpgrade(testBed, cluster, { release: '24.09.0', answers });
    await run.waits('manual steps');

    await run.cancel();
    expect((await run.end()).state).toBe('cancelled');
    const actions = [...STOPPED, 'save the database', ...STARTED];
    expect(actionsOf(cluster)).toEqual(['sessions frozen', ...actions, 'sessions running']);
  });
});

it('finishes the current upgrade, but does not start the next one, if the run is cancelled', async () => {
  const cluster = clusterOf(...MINORS);
  const save =
    'echo save the database >>"$CLUSTER/acts"; until [ -e "$CLUSTER/cancelled" ]; do sleep 0.1; done';

  const run = await playUpgrade(testBed, cluster, { backup: ['sh', '-c', save] });
  const end = run.end();
  await eventually('the backup', () => Promise.resolve(cluster.read('acts').includes('save the database')));
  await run.cancel();
  cluster.write('cancelled', '');

  expect((await end).state).toBe('cancelled');
  expect(cluster.state).toEqual(allOf('24.3.10', 'runs'));
  expect(cluster.read('status')).toEqual(['running']);
});

describe('failures after the installation has started', () => {
  it('leaves the cluster stopped until the run is resumed if the installation fails on one or more hosts', async () => {
    const cluster = clusterOf(MINORS[1], LAST);
    const backup = ['sh', '-c', ': >"$CLUSTER/offline"'];

    const run = await playUpgrade(testBed, cluster, { answers: { 'upgrade to 24.03.11': 'yes' }, backup });

    expect((await run.end()).error).toMatch(
      /pip install .* on m1 failed \(exit 1\)\. It printed "ERROR: Could not connect/,
    );
    expect(cluster.state).toEqual(allOf('24.3.10', 'stopped'));
    cluster.remove('offline');
    expect((await run.resume()).error).toBeUndefined();
    expect(cluster.state).toEqual(allOf('24.3.11', 'runs'));
  });

  it('fails, and does not tell users that the upgrade is finished, if pip succeeds without installing anything', async () => {
    const cluster = clusterOf(MINORS[0], MINORS[1]);
    cluster.write('idle', '');
    const options = { notify: ['idle@example.org'] };

    const run = await playUpgrade(testBed, cluster, { answers: { 'upgrade to 24.03.10': 'yes' }, options });

    expect(await run.end()).toMatchObject({
      state: 'failed',
      report: { headline: expect.stringContaining('stopped before it was complete') },
    });
    expect(installsOf(cluster)).toEqual([]);
    await (await testBed.engine({})).engine.sendMails();
    const mails = testBed.sent.filter(({ to }) => to.includes('idle@example.org'));
    expect(mails.map(({ subject }) => subject).toSorted()).toEqual([
      'Backend.AI will be down for an upgrade',
      'The upgrade of Backend.AI has stopped before it was complete',
    ]);
  });

  it('leaves the cluster stopped until the run is resumed if a migration fails halfway', async () => {
    const cluster = clusterOf(MINORS[1], { ...LAST, revisions: [...OLD, 'r6'] });
    cluster.write('broken.r6', '');

    const run = await playUpgrade(testBed, cluster, { answers: { 'upgrade to 24.03.11': 'yes' } });

    expect((await run.end()).error).toMatch(
      /^the upgrade from 24\.03\.10 to 24\.03\.11 failed, and Backend\.AI is completely or partly down\. .*alembic upgrade head` on m1 failed \(exit 1\)\. .*disk full/,
    );
    expect(cluster.state).toEqual(allOf('24.3.11', 'stopped'));
    expect(cluster.read('db')).toEqual(OLD);
    cluster.remove('broken.r6');
    expect((await run.resume()).error).toBeUndefined();
    expect(cluster.state).toEqual(allOf('24.3.11', 'runs'));
    expect(cluster.read('db')).toEqual([...OLD, 'r6']);
  });

  it('keeps the remaining Backend.AI components running if one component does not start', async () => {
    const cluster = clusterOf(MINORS[1], LAST);
    cluster.write('a1/refuses.backendai-agent', '');

    const run = await playUpgrade(testBed, cluster, { answers: { 'upgrade to 24.03.11': 'yes' } });

    expect((await run.end()).error).toMatch(/\. a1: Job for backendai-agent\.service failed$/);
    expect(cluster.state).toEqual([
      'manager 24.3.11 runs',
      'webserver 24.3.11 runs',
      'agent 24.3.11 stopped',
    ]);
    cluster.remove('a1/refuses.backendai-agent');
    cluster.write('a1/crashes.backendai-agent', '');
    expect((await run.resume()).error).toMatch(
      /\. These components are unhealthy after starting 24\.03\.11: agent on a1\. For details, run journalctl --unit backendai-agent/,
    );
    cluster.remove('a1/crashes.backendai-agent');
    expect((await run.resume()).error).toBeUndefined();
  });

  it('keeps the remaining Backend.AI components running if one component starts but fails its health check', async () => {
    const cluster = clusterOf(MINORS[1], LAST);
    cluster.write('a1/http.6003', 'closed');
    const options = { backup: ['sh', '-c', 'echo 503 >"$HOME/http.8081"'], answerWithinSeconds: 0 };

    const run = await playUpgrade(testBed, cluster, { answers: { 'upgrade to 24.03.11': 'yes' }, options });

    expect((await run.end()).error).toMatch(
      /unhealthy after starting 24\.03\.11: manager on m1\. \S+ HTTP 503\. For details/,
    );
    cluster.remove('m1/http.8081');
    expect((await run.resume()).report?.sections).toMatchObject([
      { key: 'unchecked', text: expect.stringContaining('agent on a1') },
    ]);
  });

  it('leaves the cluster stopped if the database changed after the last check, and warns that the downgrade destroys data', async () => {
    const cluster = clusterOf(MINORS[1], LAST);
    const backup = ['sh', '-c', 'cd "$CLUSTER"; echo r9 >>db; echo r9 >>history.24.3.10; echo r9 >heads'];

    const run = await playUpgrade(testBed, cluster, { answers: { 'upgrade to 24.03.11': 'yes' }, backup });

    const { error } = await run.end();
    expect(error).toMatch(/Can't locate revision identified by 'r9'/);
    expect(error).toMatch(/DESTROYS DATA\. It reverts .*have made sure that the backup can be restored/);
    const [, back] = /on m1: (.*)$/.exec(error!)!;
    const { exit } = await cluster.host('m1').run(['sh', '-c', back!], { timeoutMs: 10_000 });
    expect([exit, cluster.read('db')]).toEqual([0, ['r1', 'r2']]);
    expect((await run.resume()).error).toBeUndefined();
    expect(cluster.state).toEqual(allOf('24.3.11', 'runs'));
  });
});

describe('migrating the database', () => {
  /** Revisions of the last release of 24.09; the first releases of 24.12 do not know the last two. */
  const NEWER = ['r1', 'e9e574a6e22d', 'ef9a7960d234', 'ecc9f6322be4'];
  const BEHIND = ['r1', 'e9e574a6e22d', 'r5'];
  /** Two separate revisions are missing, with applied ones between them. */
  const SCATTERED = ['r0', 'r1', 'r2', 'r3', 'r4', 'r5'];
  const YES = { 'upgrade to 24.12.0': 'yes', '24.12.0: by hand': 'yes' } as const;
  const DRY = { acting: false } as const;

  it('applies missing database revisions first if they are consecutive', async () => {
    const cluster = clusterOf(LAST, { version: '24.9.0', revisions: NEW });

    const run = await playUpgrade(testBed, cluster, { release: '24.09.0' });
    const { error } = await run.end();

    expect(error).toBeUndefined();
    expect(await run.labels()).toMatchObject({
      '24.09.0: add what the database lacks': '24.09.0: Apply the missing revisions',
      '24.09.0: mark the database as it was': '24.09.0: Stamp the original revision again',
    });
    expect(cluster.read('db')).toEqual([...OLD, 'r3', 'r5']);
    expect(cluster.read('heads')).toEqual(['r5']);
    expect(cluster.state).toEqual(allOf('24.9.0', 'runs'));
  });

  it.each([[true], [false]])(
    'refuses an impossible database migration before stopping the cluster (real run: %s)',
    async (acting) => {
      const later = { ...MAJOR, version: '24.9.4', revisions: SCATTERED, dumps: { '24.03.11': OLD } };
      const cluster = clusterOf(LAST, { version: '24.9.0', revisions: SCATTERED }, later);

      const { error } = await (await playUpgrade(testBed, cluster, { release: '24.09.0', acting })).end();

      expect(error).toBe(
        'the upgrade was not started. The 24.03.11 database is missing 2 Alembic revisions that 24.09.0 cannot apply (r3 and r0). 24.09.4 can migrate the database, and you can upgrade to it directly with --option release=24.09.4',
      );
      expect(cluster.read('acts')).toEqual([]);
    },
  );

  it('when upgrading through a release series, picks the first release in it that can migrate the database', async () => {
    const later = { ...MAJOR, version: '24.9.4', revisions: SCATTERED, dumps: { '24.03.11': OLD } };
    const last = { version: '24.12.0', revisions: SCATTERED };
    const cluster = clusterOf(LAST, { version: '24.9.0', revisions: SCATTERED }, later, last);

    const { report } = await (await playUpgrade(testBed, cluster, { release: '24.12.0', ...DRY })).end();

    expect(report?.sheet?.rows.map(([, from, to]) => [from, to])).toEqual([
      ['24.03.11', '24.09.4'],
      ['24.09.4', '24.12.0'],
    ]);
  });

  it('the plan announces a required database downgrade and its effect on data', async () => {
    const cluster = clusterOf(
      { version: '24.9.14', revisions: NEWER },
      { version: '24.12.0', revisions: BEHIND },
    );

    const { report } = await (await playUpgrade(testBed, cluster, { release: '24.12.0', ...DRY })).end();

    expect(sectionItems(report, 'manual')[0]).toMatch(
      /^24\.12\.0: Downgrade the database while 24\.09\.14 is still installed, .* The downgrade loses no data, but it fails if/,
    );
  });

  it('restarts the old release if nobody performed the required database downgrade', async () => {
    const cluster = clusterOf(
      { version: '24.9.14', revisions: NEWER },
      { version: '24.12.0', revisions: BEHIND },
    );

    const run = await (await playUpgrade(testBed, cluster, { release: '24.12.0', answers: YES })).end();

    expect(run.error).toMatch(
      /^24\.12\.0 was not installed\. The 24\.09\.14 database has 2 Alembic revisions that 24\.12\.0 does not recognize .* all components are running 24\.09\.14 again$/,
    );
    expect(cluster.state).toEqual(allOf('24.9.14', 'runs'));
  });

  it('continues the upgrade after an operator has downgraded the database', async () => {
    const cluster = clusterOf(
      { version: '24.9.14', revisions: NEWER },
      { version: '24.12.0', revisions: BEHIND },
    );
    const run = await playUpgrade(testBed, cluster, {
      release: '24.12.0',
      answers: { 'upgrade to 24.12.0': 'yes' },
    });
    await run.waits('manual steps');
    const alembic = ['/home/bai/manager/.venv/bin/alembic', 'downgrade', 'e9e574a6e22d'];
    await cluster.host('m1').run(alembic, { timeoutMs: 10_000 });
    await run.answer('24.12.0: by hand', 'yes');

    expect((await run.end()).error).toBeUndefined();
    expect(cluster.read('db')).toEqual(BEHIND);
    expect(cluster.state).toEqual(allOf('24.12.0', 'runs'));
  });

  it('stamps the revision that the database has after a downgrade, when it fills a gap', async () => {
    const next = { version: '24.12.0', revisions: ['r1', 'r3', 'e9e574a6e22d', 'r5'] };
    const cluster = clusterOf({ version: '24.9.14', revisions: NEWER }, next);
    const backup = ['/home/bai/manager/.venv/bin/alembic', 'downgrade', 'e9e574a6e22d'];

    const run = await playUpgrade(testBed, cluster, { release: '24.12.0', answers: YES, backup });

    expect((await run.end()).error).toBeUndefined();
    expect(cluster.read('db')).toEqual(['r1', 'e9e574a6e22d', 'r3', 'r5']);
  });

  it('starts Alembic again after a revision that commits its transaction', async () => {
    const revisions = [...OLD, 'e3111d960208', 'r5', 'dec0deba5893'];
    const cluster = clusterOf({ version: '26.3.3', revisions: OLD }, { version: '26.4.10', revisions });

    const run = await playUpgrade(testBed, cluster, {
      release: '26.4.10',
      answers: { 'upgrade to 26.4.10': 'yes' },
    });

    expect((await run.end()).error).toBeUndefined();
    expect(cluster.read('db')).toEqual(revisions);
  });

  it('the plan has the repairs that the faulty migrations of 26.3 and 26.8 need, and no others', async () => {
    const revisions = [...OLD, '0b1efbb2db84'];
    const later = ['26.3.0', '26.3.1', '26.7.0', '26.8.0'].map((version) => ({ version, revisions }));
    const cluster = clusterOf({ version: '26.2.5', revisions: OLD }, ...later);

    const { report } = await (await playUpgrade(testBed, cluster, { release: '26.8.0', ...DRY })).end();

    expect(sectionItems(report, 'manual')).toEqual([
      expect.stringMatching(/^26\.3\.0: Run this SQL .*`ALTER TABLE sessions /),
      expect.stringMatching(/^26\.8\.0: Run this SQL .*`ALTER TABLE idle_checkers /),
    ]);
  });

  it('passes over a release whose package has no migrations, and says so in the plan', async () => {
    const cluster = clusterOf(
      { version: '25.19.2', revisions: OLD },
      { version: '26.1.0', revisions: [] },
      { version: '26.2.0', revisions: NEW },
    );
    const wish = { release: '26.2.0', answers: { 'upgrade to 26.2.0': 'yes' } } as const;

    const { report } = await (await playUpgrade(testBed, cluster, { ...wish, ...DRY })).end();
    const { error } = await (await playUpgrade(testBed, cluster, wish)).end();

    expect(sectionItems(report, 'before')).toContain(
      '26.1.0 will be skipped, because its published package has no database migrations.',
    );
    expect(error).toBeUndefined();
    expect(cluster.read('db')).toEqual([...OLD, 'r3', 'r5']);
    expect(installsOf(cluster).filter((act) => !act.endsWith('==26.2.0'))).toEqual([]);
  });

  it('does not start the upgrade if a migration in a later package is not understood', async () => {
    const cluster = clusterOf(...MINORS);
    cluster.write('wheel.24.3.11/ai/backend/manager/models/alembic/versions/r7.py', 'from r4 import *');

    const { error } = await (await playUpgrade(testBed, cluster)).end();

    expect(error).toMatch(/24\.03\.11 cannot be read on m1\. .*versions\/r7\.py does not set down_revision$/);
    expect(cluster.read('acts')).toEqual([]);
  });

  it('does not start the upgrade if the package of the new release cannot be read', async () => {
    const cluster = clusterOf(MINORS[1], LAST);
    cluster.write('offline', '');

    const { error } = await (await playUpgrade(testBed, cluster)).end();

    expect(error).toMatch(
      /^the database migrations of backend\.ai-manager 24\.03\.11 cannot be read on m1\. ERROR: Could not connect/,
    );
    expect(cluster.state).toEqual(allOf('24.3.10', 'runs'));
  });
});

/** Open, unless it is closed. */
function aWindow() {
  const always = openAround(new Date());
  let isOpen = true;
  const window: SiteWindow = {
    name: 'nightly',
    zone: 'UTC',
    get times() {
      return isOpen ? always : { ...always, days: [] };
    },
  };
  return { window, open: (is: boolean) => void (isOpen = is) };
}

describe('compute sessions during an upgrade', () => {
  const COMPUTES = ['c1 s1', 'c2 s1', 'c3'];

  it('waits for running compute sessions to end, and blocks new sessions in the meantime', async () => {
    const cluster = clusterOf(MINORS[1], LAST);
    cluster.compute(...COMPUTES);

    const run = await playUpgrade(testBed, cluster, { answers: { 'upgrade to 24.03.11': 'yes' } });
    const { notes } = await run.waits('compute sessions');

    expect(notes.map(({ why }) => why)).toEqual([
      `the upgrade needs 2 compute sessions on a1 to end. To upgrade without waiting, which may kill the running sessions, run: nightshift approve ${run.id} '24.03.11: do not wait for sessions' --answer yes --reason '…'`,
    ]);
    expect(cluster.read('acts')).toEqual(['sessions frozen']);
    cluster.compute();
    expect((await run.end()).error).toBeUndefined();
    expect(cluster.state).toEqual(allOf('24.3.11', 'runs'));
  });

  it('does not wait for compute sessions if an operator approves skipping the wait', async () => {
    const cluster = clusterOf(...MINORS);
    cluster.compute(...COMPUTES);

    const run = await playUpgrade(testBed, cluster);
    await run.waits('compute sessions');
    await run.answer('24.03.10: do not wait for sessions', 'yes');

    expect((await run.end()).error).toBeUndefined();
    expect(cluster.state).toEqual(allOf('24.3.11', 'runs'));
  });

  it('accepts compute sessions again while the maintenance window is closed, and after the run is cancelled', async () => {
    const cluster = clusterOf(...MINORS);
    cluster.compute(...COMPUTES);
    const { window, open } = aWindow();

    const run = await playUpgrade(testBed, cluster, { window });
    await run.waits('compute sessions');
    open(false);
    await run.waits('the window nightly');

    expect(cluster.read('acts')).toEqual(['sessions frozen', 'sessions running']);
    open(true);
    await run.waits('compute sessions');
    await run.cancel();
    expect((await run.end()).state).toBe('cancelled');
    expect(cluster.read('acts').slice(2)).toEqual(['sessions frozen', 'sessions running']);
    expect(await run.labels()).toMatchObject({
      '24.03.10, window 2: see whether it is time': 'Check the maintenance window',
      '24.03.10, window 2: take new sessions until then': 'Accept compute sessions again',
      '24.03.10, window 2: take no new sessions': 'Stop accepting compute sessions',
    });
  });

  it('leaves the cluster running if a change freeze delays the upgrade until too little of the maintenance window remains', async () => {
    const cluster = clusterOf(...MINORS);
    cluster.compute(...COMPUTES);
    const { window, open } = aWindow();

    const run = await playUpgrade(testBed, cluster, { window });
    await run.waits('compute sessions');
    await run.setMode('freeze');
    cluster.compute();
    await run.waits('the end of the freeze');
    open(false);
    await run.setMode('');

    expect((await run.end()).error).toMatch(
      /^Backend\.AI was not stopped, because the upgrade would not finish within the maintenance window\. Outside the window nightly.*\. Nothing was installed, and all components are running 24\.03\.9 again$/,
    );
    expect(cluster.read('acts').filter((act) => act.startsWith('stop '))).toEqual([]);
    expect(cluster.read('status')).toEqual(['running']);
  });

  it('waits for a compute session that starts just before the Backend.AI cluster is stopped', async () => {
    const cluster = clusterOf(MINORS[1], LAST);
    const deathAt = ({ key }: DeathPoint) => {
      if (key === '24.03.11: look again') cluster.compute('c1 s1');
      return false;
    };

    const run = await playUpgrade(testBed, cluster, { answers: { 'upgrade to 24.03.11': 'yes' }, deathAt });
    await run.waits('compute sessions');

    expect(cluster.read('acts')).toEqual(['sessions frozen']);
    cluster.compute();
    expect((await run.end()).error).toBeUndefined();
  });

  it('keeps the Backend.AI manager frozen if it was already frozen before the upgrade', async () => {
    const cluster = clusterOf(MINORS[1], LAST);
    cluster.write('status', 'frozen');

    const run = await playUpgrade(testBed, cluster, { answers: { 'upgrade to 24.03.11': 'yes' } });

    expect((await run.end()).report?.sections).toMatchObject([{ key: 'frozen' }]);
    expect(cluster.read('status')).toEqual(['frozen']);
  });
});

it('upgrades Backend.AI over a real SSH connection', async () => {
  const cluster = clusterOf(LAST, MAJOR);
  const sshd = await startSshd();
  try {
    const { user, userKey, port } = sshd;
    const hosts = sshHosts({ user, key: userKey, port, knownHosts: [sshd.knownHosts()] });
    const host = (name: string) => cluster.host(name, hosts.host('127.0.0.1'));

    const { error } = await (await playUpgrade(testBed, cluster, { release: '24.09.0', host })).end();

    expect(error).toBeUndefined();
    expect(cluster.state).toEqual(allOf('24.9.0', 'runs'));
    expect(cluster.read('heads')).toEqual(['r5']);
  } finally {
    sshd.stop();
  }
});

it.each([
  ['cancel', 'is cancelled'],
  ['kill', 'has stopped'],
] as const)(
  'after a %s during the notice period, one closing mail says that the work %s',
  async (action, words) => {
    const address = `${action}@example.org`;
    const options = { notify: [address], noticeHours: 48 };
    const run = await playUpgrade(testBed, clusterOf(MINORS[0], MINORS[1]), { options });
    await run.waits('announced to customers');
    const { engine } = await testBed.engine({});

    await engine.control[action](run.id, { by: 'kim', why: 'not this week' });
    await run.end();
    await engine.sendMails();

    const subjects = testBed.sent.filter(({ to }) => to.includes(address)).map(({ subject }) => subject);
    expect(subjects.toSorted()).toEqual([
      expect.stringContaining('will be down'),
      expect.stringContaining(words),
    ]);
  },
);

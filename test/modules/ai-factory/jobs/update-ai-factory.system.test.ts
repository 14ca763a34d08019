/** Installs a delivered release on a site, with real shells on its bastion. */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { mergeAnnouncement } from '../../../../src/modules/ai-factory/announcements/merge-announcements.ts';
import { RELEASES } from '../../../../src/modules/ai-factory/releases/release-record.ts';
import { openTestBed, type TestBed } from '../../../support/engine.ts';
import { sectionItems, sectionText } from '../../../support/report-sections.ts';
import { readLabels } from '../../../support/step-labels.ts';
import { tgz } from '../clients/bundles/tar-maker.ts';
import { VAULT_PASSWORD } from '../support/bastion.ts';
import { type Delivered, FactorySite } from '../support/factory-site.ts';
import { listMail } from '../support/release-watch.ts';
import { AT, announced, caseOf, INVENTORY, LIST, unlinked } from '../support/releases.ts';

let testBed: TestBed;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

const opened: FactorySite[] = [];
afterEach(() => {
  for (const { machine } of opened.splice(0)) machine.close();
});

async function siteWith(place: string, release: Delivered = {}): Promise<FactorySite> {
  const site = await FactorySite.at(testBed, place);
  opened.push(site);
  await site.deliver(release);
  return site;
}

const MANAGEMENT = ['management-cluster', 'paas'];
const UPDATED = ['2.4.0 --tags management', '2.4.0 --tags management-provision', '2.4.0 --tags provision'];
const TOLD = [
  '[nightshift] AI Factory 2.4.0 is installed',
  '[nightshift] Maintenance of Management cluster on or after Wed 25 Nov 2026',
];

describe('updating AI Factory', () => {
  it('updates one component at a time, waits for the maintenance window where needed, and records the new version once the manual steps are confirmed', async () => {
    const components = ['openstack', 'management-cluster', 'node-os'];
    const site = await siteWith('whole', { version: '3.0.0', components });

    const run = await site.update({ release: '3.0.0' });

    expect(run).toMatchObject({ state: 'succeeded', report: { code: 'partly-installed' } });
    expect(site.machine.commands()).toEqual([
      '3.0.0 --bootstrap --tags docker-registry',
      '3.0.0 --upgrade',
      '3.0.0 --check',
      '3.0.0 --tags management',
      '3.0.0 --tags management-provision',
      '3.0.0 --tags provision',
    ]);
    expect(await readLabels(await site.engine(), run.id)).toMatchObject({
      'updates that have stopped': 'List unfinished updates',
      'make ready': 'Unpack and check the bundle on the bastion',
      'make ready for openstack': 'Unpack and check the bundle on the bastion',
      'mails before openstack': 'Check for new mails from the vendor before openstack',
      'versions of openstack': 'Read what openstack is running before its update',
      'compare with the plan': 'Check that every component is updated',
    });
    // Five working days after the notice, when the window opens.
    expect(site.now).toEqual(new Date('2026-12-01T22:00:00Z'));
    expect(await site.subjects()).toEqual([
      'Cloud maintenance is complete',
      'Maintenance of OpenStack on or after Tue 1 Dec 2026',
      '[nightshift] AI Factory 3.0.0 is only partly installed',
      '[nightshift] Maintenance of Management cluster on or after Tue 1 Dec 2026',
    ]);
    expect(await site.remind(1)).toEqual([]);
    expect(await site.remind()).toEqual([expect.stringContaining('3.0.0 is still only partly installed')]);
    expect(await site.confirm('3.0.0', 'ctl1', 'ctl2', 'ctl3', 'cmp1', 'cmp2')).toEqual(['Node OS of cmp3']);
    expect((await site.update({ release: '3.0.0' })).report?.code).toBe('partly-installed');
    expect(site.machine.commands()).toHaveLength(6);
    await expect(site.confirm('3.0.0', 'cmp4')).rejects.toThrow(/no step "cmp4".*cmp3/);
    expect(await site.confirm('3.0.0', 'node-os')).toEqual([]);
    expect(await site.remind()).toEqual([]);
    const known = await (await site.engine()).control.rows(RELEASES);
    expect(known.get('AI Factory 3.0.0')).toMatchObject({ acted: { installed: '3.0.0' } });
    expect(await site.update({ release: '3.0.0' })).toMatchObject({
      state: 'succeeded',
      report: { headline: 'AI Factory 3.0.0 is already installed. There is nothing to do.' },
    });
  });

  it('a dry run lists the files that a bundle lacks, and does not unpack the bundle', async () => {
    const site = await siteWith('incomplete');
    const { path } = site.machine.deliver('2.4.0').delivered!;
    writeFileSync(path, tgz({ name: 'release/SHA256SUMS', body: '' }));

    const { report } = await site.foresee({ release: '2.4.0' });

    expect(sectionItems(report, 'missing')).toEqual([`scripts/platform-setup.sh in ${path}`]);
  });

  it('a dry run of an AI Factory update shows all steps and the downtime of each component', async () => {
    const components = ['openstack', 'management-cluster', 'node-os'];
    const site = await siteWith('way', { version: '3.0.0', components });
    const nodes = readFileSync(site.machine.file('kubectl-nodes'), 'utf8');
    site.machine.write('kubectl-nodes', nodes.replace('Ready ', 'NotReady '));

    const { report } = await site.foresee({ release: '3.0.0' });

    expect(report).toMatchObject({
      headline:
        'The update from 2.3.9 to AI Factory 3.0.0 covers OpenStack, Management cluster, PaaS (iaas-console, observability) and Guest images (maintenance window of 1 h to 2 h, then one node down at a time).',
      sheet: {
        columns: ['#', 'component', 'downtime', 'earliest start', 'commands'],
        rows: [
          [
            1,
            'OpenStack',
            'maintenance window, 1 h to 2 h',
            { at: '2026-12-01T22:00:00.000Z' },
            'platform-setup.sh --bootstrap --tags docker-registry ; platform-setup.sh --upgrade',
          ],
          [
            2,
            'Management cluster',
            'management plane only, duration unknown',
            'after the previous component',
            expect.anything(),
          ],
          [
            3,
            'PaaS (iaas-console, observability)',
            'no downtime',
            'after the previous component',
            expect.anything(),
          ],
          [4, 'Guest images', 'no downtime', 'after the previous component', expect.anything()],
        ],
      },
    });
    expect(sectionItems(report, 'failing')).toContainEqual(expect.stringContaining('mgmt-0 is NotReady'));
    expect(sectionItems(report, 'approval')).toContainEqual(expect.stringMatching(/OpenStack.*`backup`/));
    expect(sectionItems(report, 'notices')).toContainEqual(
      expect.stringMatching(/tenants@example.org.*5 working days/),
    );
    expect(sectionItems(report, 'checks')).toContainEqual(
      expect.stringMatching(/^OpenStack: platform-setup.sh --check/),
    );
    expect(sectionText(report, 'manual')).toMatch(/Node OS on ctl1, .* and cmp3, 1 at a time/);
  });

  it('a dry run of an AI Factory update shows missing prerequisites and changes nothing', async () => {
    const site = await siteWith('dry');
    site.machine.write('env', 'VAULT_PASSWORD=', 0o644);

    const { state, report } = await site.foresee();

    expect(state).toBe('succeeded');
    expect(report?.sheet?.rows.map((row) => row.at(-1))).toEqual([
      'platform-setup.sh --tags management-provision',
      'platform-setup.sh --tags provision',
    ]);
    const file = site.machine.file('env');
    expect(sectionItems(report, 'missing').slice(0, 3)).toEqual([
      `a mode of ${file} that keeps others from reading it: chmod 600 ${file}`,
      `VAULT_PASSWORD in ${file}`,
      expect.stringMatching(/^the inventory .*ai-factory-2\.4\.0-\w{8}\/inventory\.yml \(INVENTORY/),
    ]);
    expect(site.machine.commands()).toEqual([]);
    expect(readdirSync(site.machine.file('bundles'))).toEqual(['ai-factory-2.4.0.tar.gz']);
    expect(await site.subjects()).toEqual([]);
  });

  it('repeats a completed update on request, for example after a backup was restored', async () => {
    const site = await siteWith('again', { components: MANAGEMENT });
    await site.update();

    expect((await site.update({ again: true })).state).toBe('succeeded');

    expect(site.machine.commands()).toEqual([...UPDATED, ...UPDATED]);
    expect(await site.subjects()).toHaveLength(2 * TOLD.length);
  });

  it('installs nothing if an operator declines the update', async () => {
    const site = await siteWith('declined');
    const id = await site.begin({}, 'no');

    expect((await site.finish(id)).report).toMatchObject({
      headline: 'AI Factory 2.4.0 was not installed. kim answered no: "looked at it".',
      code: 'not-approved',
    });
    expect(site.machine.commands()).toEqual([]);
  });

  it('never lets the vault password leave the bastion', async () => {
    const site = await siteWith('secret');
    site.machine.write('bin/kubectl', '#!/bin/sh\nexit 1\n', 0o755);

    expect((await site.update()).state).toBe('failed');

    const redis = testBed.redis.connect();
    const keys = await redis.keys('{secret}*');
    const dumps = await Promise.all(keys.map((key) => redis.dumpBuffer(key)));
    redis.disconnect();
    const logs = readdirSync(join(testBed.stateDir, 'secret'), { recursive: true, withFileTypes: true })
      .filter((one) => one.isFile())
      .map((one) => readFileSync(join(one.parentPath, one.name)));
    expect(site.machine.commands()).toHaveLength(1);
    expect(logs.length).toBeGreaterThan(0);
    for (const text of [...dumps, ...logs, JSON.stringify(site.machine.asked)])
      expect(text.includes(VAULT_PASSWORD.slice(0, 7))).toBe(false);
  });
});

describe('an update that stops early', () => {
  it.each([
    ['cancel', 'is cancelled', 2],
    ['kill', 'has stopped before it was complete', 1],
  ] as const)(
    'after a %s during the notice period, tenants read once that the maintenance %s',
    async (action, words, announcements) => {
      const site = await siteWith(`notice-${action}`, { version: '3.0.0', components: ['openstack'] });
      const engine = await site.engine();
      const findSubjects = async (start: string) =>
        (await site.subjects()).filter((subject) => subject.startsWith(start));
      const id = await site.begin({ release: '3.0.0' });
      expect(await engine.work(id)).toBe('waiting');

      await engine.control[action](id, { by: 'kim', why: 'not this week' });
      await site.finish(id);

      expect(await findSubjects('Cloud maintenance')).toEqual([`Cloud maintenance ${words}`]);
      await engine.work(await site.begin({ release: '3.0.0' }));
      expect(await findSubjects('Maintenance of OpenStack')).toHaveLength(announcements);
      expect(site.machine.commands()).toEqual([]);
    },
  );

  it('stops at the first failed command, reports the version of each component, and retries that command when resumed', async () => {
    const site = await siteWith('broken', { components: MANAGEMENT });
    site.machine.break('--tags', 'management-provision');

    const run = await site.update();

    expect(run.error).toMatch(
      /^`platform-setup\.sh --tags management-provision` on bastion failed \(exit 2\)\. It printed "fatal: \[control0\]: FAILED!/,
    );
    expect(run.report?.sheet?.rows.map((row) => row.slice(0, 3))).toEqual([
      ['Management cluster', '2.4.0', 'done'],
      ['PaaS (iaas-console, observability)', 'between 2.3.9 and 2.4.0', 'failed'],
      ['Guest images', '2.3.9', 'to do'],
    ]);
    site.machine.mend();
    expect((await site.resume(run.id)).state).toBe('succeeded');
    expect(site.machine.commands()).toEqual(UPDATED.toSpliced(1, 0, UPDATED[1]!));
    expect(await site.subjects()).toEqual(TOLD);
  });

  it('a new run after a failure skips the finished components and does not send the notices again', async () => {
    const site = await siteWith('next', { components: MANAGEMENT });
    site.machine.break('--tags', 'management-provision');
    await site.update();
    site.machine.mend();

    expect((await site.update()).state).toBe('succeeded');

    expect(site.machine.commands()).toEqual(UPDATED.toSpliced(1, 0, UPDATED[1]!));
    expect(await site.subjects()).toEqual(TOLD);
  });

  it('a second run that was waiting does not start its update after the first run fails', async () => {
    const site = await siteWith('twice', { components: MANAGEMENT });
    site.machine.break('--tags', 'management');
    const first = await site.begin();
    const { engine } = await site.open();
    expect(await engine.work(first)).toBe('waiting');
    const second = await site.begin();
    expect(await engine.work(second)).toBe('waiting');

    expect((await site.finish(first)).state).toBe('failed');
    expect((await site.finish(second)).error).toContain(
      `To see how to continue that update, run: nightshift show ${first}`,
    );

    expect(site.machine.commands()).toEqual(UPDATED.slice(0, 1));
    site.machine.mend();
    expect((await site.resume(first)).state).toBe('succeeded');
  });

  it('stops if a component fails its checks after the update, and repeats the checks when resumed', async () => {
    const site = await siteWith('unwell', { components: MANAGEMENT });
    const nodes = readFileSync(site.machine.file('kubectl-nodes'), 'utf8');
    site.machine.write('kubectl-nodes', nodes.replace('Ready ', 'NotReady '));

    const run = await site.update();

    expect(run.error).toContain('`kubectl get nodes`: mgmt-0 is NotReady');
    expect(site.machine.commands()).toEqual(UPDATED.slice(0, 1));
    site.machine.write('kubectl-nodes', nodes);
    expect((await site.resume(run.id)).state).toBe('succeeded');
    expect(site.machine.commands()).toEqual(UPDATED);
  });

  it('fails, and tells nobody that the release is installed, if its commands have no effect', async () => {
    const site = await siteWith('idle');
    site.machine.idle();

    const run = await site.update();

    expect(run).toMatchObject({ state: 'failed', failedStep: 'prove paas' });
    expect(run.report?.headline).toMatch(/^AI Factory 2.4.0 is not installed.*had no visible effect/);
    expect((await site.subjects()).filter((subject) => subject.includes('installed'))).toEqual([]);
    await site.confirm('2.4.0', 'paas');
    // No announcement names the guest images, so they may be unchanged, but somebody has to say so.
    expect(await site.resume(run.id)).toMatchObject({ report: { code: 'partly-installed' } });
    expect(await site.confirm('2.4.0', 'guest-images')).toEqual([]);
  });

  it.each([
    ['no', 'failed', []],
    ['yes', 'succeeded', UPDATED],
  ] as const)(
    'asks again if the vendor writes while an approved update is waiting (answer: %s)',
    async (answer, state, commands) => {
      const site = await siteWith(`hold off ${answer}`, { components: MANAGEMENT });
      const id = await site.begin();
      const engine = await site.engine();
      await engine.work(id);
      site.mails.push(listMail('A problem', ['Please hold off.']));
      await site.remind(1);
      await engine.control.approve(id, { key: 'update after mail 1', answer, by: 'kim', why: 'read it' });

      expect((await site.finish(id)).state).toBe(state);
      expect(site.machine.commands()).toEqual(commands);
    },
  );

  it('stops if an operator corrects the plan while the run is waiting, and follows the correction in a new run', async () => {
    const site = await siteWith('corrected', { components: ['management-cluster', 'node-os'] });
    const id = await site.begin();
    await (await site.engine()).work(id);
    await expect(site.correct('2.4.0', { remove: ['nodes'] })).rejects.toThrow(/not a component.*node-os/);
    await site.correct('2.4.0', { remove: ['node-os', 'paas'] });
    await site.correct('2.4.0', { add: ['paas'], remove: ['management-cluster'] });

    expect((await site.finish(id)).state).toBe('failed');
    expect(site.machine.commands()).toEqual([]);
    expect((await site.update()).report?.code).toBe('installed');
    expect(site.machine.commands()).toEqual(UPDATED.slice(1));
  });

  it('stops if the release is withdrawn while the run is waiting for the maintenance window', async () => {
    const site = await siteWith('withdrawn', { components: MANAGEMENT });
    const id = await site.begin();
    await (await site.engine()).work(id);
    const withdrawal = announced({
      kind: 'withdrawal',
      messageId: '<w>',
      download: false,
      why: 'it loses data',
    });
    await site.know(caseOf(announced(), withdrawal));

    expect((await site.finish(id)).error).toBe(
      'AI Factory 2.4.0 cannot be installed. The release was withdrawn. It loses data',
    );
    expect(site.machine.commands()).toEqual([]);
  });

  it('installs a release whose withdrawal an operator has lifted, which a second withdrawal would block again', async () => {
    const site = await siteWith('reinstated');
    const withdrawn = async (messageId: string) => {
      const known = (await (await site.engine()).control.rows(RELEASES)).get('AI Factory 2.4.0');
      return mergeAnnouncement(known, unlinked({ kind: 'withdrawal', messageId }), LIST, AT).case;
    };
    await expect(site.correct('2.4.0', { reinstate: true })).rejects.toThrow('is not withdrawn');
    await site.know(await withdrawn('<first>'));

    await site.correct('2.4.0', { reinstate: true });

    expect((await site.update()).report?.code).toBe('installed');
    expect((await withdrawn('<second>')).state).toBe('withdrawn');
  });

  it('stops an AI Factory update if a release file was modified on the bastion host', async () => {
    const site = await siteWith('changed');
    site.machine.break('--tags', 'management-provision');
    await site.update();
    const [folder = ''] = readdirSync(site.machine.file('bundles')).filter((name) => !name.endsWith('.gz'));
    site.machine.write(`bundles/${folder}/manifest.txt`, '2.4.1');

    expect((await site.update()).error).toMatch(
      /^prerequisites are missing on bastion: unmodified release files in .*manifest\.txt: FAILED/,
    );
  });

  it('stops an AI Factory update if another version was installed manually while the run was waiting', async () => {
    const site = await siteWith('moved', { components: MANAGEMENT });
    const id = await site.begin();
    await (await site.engine()).work(id);
    site.inventory = { ...INVENTORY, installed: { 'AI Factory': '2.3.10' } };

    expect((await site.finish(id)).error).toBe(
      'the plan for AI Factory 2.4.0 is out of date. The update was planned from 2.3.9, but 2.3.10 is now installed. Start a new run',
    );
    expect(site.machine.commands()).toEqual([]);
  });

  it('stops an AI Factory update if the bastion host reboots during a command, and repeats the command when resumed', async () => {
    const site = await siteWith('restarted', { components: MANAGEMENT });
    site.machine.write('restarts', '');

    const run = await site.update();

    expect(run.error).toMatch(
      /--tags management` on bastion started, but disappeared without an exit code, so the host may/,
    );
    site.machine.remove('restarts');
    expect((await site.resume(run.id)).state).toBe('succeeded');
    expect(site.machine.commands()).toEqual([UPDATED[0], ...UPDATED]);
  });
});

describe('when no daemon is running until after the maintenance window', () => {
  const UPGRADE = ['3.0.0 --bootstrap --tags docker-registry', '3.0.0 --upgrade'];

  let sites = 0;

  /** Its process dies in the window after this step; the next one starts in the morning. */
  async function deadAfter(step: string) {
    const site = await siteWith(`late ${(sites += 1)}`, { version: '3.0.0', components: ['openstack'] });
    site.inventory = { ...INVENTORY, tell: {} };
    const id = await site.begin({ release: '3.0.0' });
    const first = await site.open(
      ({ when, script, key }) => when === 'after' && script === 'finish-step' && key === step,
    );
    site.now = new Date('2026-11-24T22:00:00Z');
    await Promise.race([first.died, first.engine.work(id)]);
    site.now = new Date('2026-11-25T09:00:00Z');
    return { site, run: await site.finish(id) };
  }

  it.each([
    ['make ready for openstack', '--bootstrap --tags docker-registry', 0],
    ['openstack 1: platform-setup.sh --bootstrap --tags docker-registry', '--upgrade', 1],
  ])(
    'if the maintenance window closes during the step "%s", starts no further command until the run is resumed and the window opens',
    async (step, next, done) => {
      const { site, run } = await deadAfter(step);

      expect(run.error).toContain(`${next}\` on bastion was not started. Outside the window nightly`);
      expect(site.machine.commands()).toEqual(UPGRADE.slice(0, done));
      const engine = await site.engine();
      await engine.control.resume(run.id, { by: 'kim', why: 'go on' });
      expect(await engine.work(run.id)).toBe('waiting');
      expect(site.machine.commands()).toEqual(UPGRADE.slice(0, done));
      site.now = new Date('2026-11-25T22:00:00Z');
      expect((await site.finish(run.id)).state).toBe('succeeded');
      expect(site.machine.commands().slice(0, 3)).toEqual([...UPGRADE, '3.0.0 --check']);
    },
  );

  it('a resumed run goes on outside the maintenance window if the component fails its checks', async () => {
    const { site, run } = await deadAfter(
      'openstack 1: platform-setup.sh --bootstrap --tags docker-registry',
    );
    const { now } = site;
    site.machine.write('bin/openstack', '#!/bin/sh\nexit 1\n', 0o755);

    await site.resume(run.id);

    expect([site.machine.commands().slice(0, 2), site.now]).toEqual([UPGRADE, now]);
  });

  it('checks an updated component even if the maintenance window has closed', async () => {
    const { site, run } = await deadAfter('openstack 2: platform-setup.sh --upgrade');

    expect(run.state).toBe('succeeded');
    expect(site.machine.commands().slice(0, 3)).toEqual([...UPGRADE, '3.0.0 --check']);
  });
});

describe('releases that cannot be installed', () => {
  const unsigned = { state: 'unverified', why: 'no checksum or signature was found for the bundle' } as const;

  it.each<[string, Delivered, RegExp]>([
    [
      'that is not verified',
      { bundle: unsigned },
      /not verified\. .*nightshift release confirm 2\.4\.0 --sha256/,
    ],
    ['that is not on the bastion', { isDelivered: false }, /not on the bastion\. To have it copied there/],
    ['that is older than the installed version', { version: '2.3.8' }, /installed version 2\.3\.9 is newer/],
  ])('refuses to install a release %s', async (what, release, why) => {
    const site = await siteWith(`refused ${what}`, release);
    const options = { release: release.version ?? '2.4.0' };
    expect((await site.foresee(options)).error).toMatch(why);
    expect((await site.update(options)).error).toMatch(why);
    expect(site.machine.commands()).toEqual([]);
  });
});

/** Two teams share one daemon and one host. In Chromium, each does its whole work without seeing the other. */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { simpleParser } from 'mailparser';
import { expect, it, onTestFinished } from 'vitest';
import { stringify } from 'yaml';
import { eventually } from '../../support/engine.ts';
import { openSite, type Site } from '../../support/nightshift.ts';
import { freePort } from '../../support/ports.ts';
import { type Smtp, startSmtp } from '../../support/smtp.ts';
import { type Sshd, startQuickSshd } from '../../support/sshd.ts';
import { type BrowserUser, CHROMIUM_PATH, launchChromium, openUser } from './support/browser.ts';
import { tokenOf } from './support/site.ts';

const TEAMS = ['ceph', 'galera'];

/** The job of a team fails on the host until the file `TEAM-mended` exists. Then it holds the host while `busy` exists, and asks. */
function writeSite(site: Site, { url, sshd, smtp }: { url: string; sshd: Sshd; smtp: Smtp }): void {
  mkdirSync(join(site.dir, 'jobs'));
  for (const team of TEAMS) {
    // The quotes make the output differ from the scripts, which the page also shows.
    const steps = [
      {
        name: 'check',
        script: `echo "checking" ${team}; test -e ${site.dir}/${team}-mended && while test -e ${site.dir}/busy; do sleep 0.2; done`,
      },
      { approval: { question: `Restart ${team} now?`, within: '1h' } },
      { name: 'restart', script: `echo ${team} "is back"` },
    ];
    const targets = { from: 'hosts', where: { tag: 'all' } };
    site.write(
      `jobs/${team}-repair.yaml`,
      stringify({ summary: `Check and restart ${team}`, targets, steps }),
    );
  }
  const shared = { address: '127.0.0.1', port: sshd.port, tags: ['all'] };
  site.write('hosts.yaml', stringify({ hosts: { shared } }));
  const tokens = TEAMS.map((name) => ({
    name,
    may: { operate: [`${name}-*`] },
    sha256: createHash('sha256').update(tokenOf(name)).digest('hex'),
  }));
  const settings = {
    dryRun: false,
    stateDir: 'state',
    jobsDir: 'jobs',
    jobs: Object.fromEntries(TEAMS.map((team) => [`${team}-repair`, { armed: true }])),
    notifications: Object.fromEntries(
      TEAMS.map((team) => [team, { mail: [`${team}@example.org`], jobs: [`${team}-*`] }]),
    ),
    operators: { mail: ['ops@example.org'] },
    mail: { smtp: `smtp://127.0.0.1:${smtp.port}`, from: 'nightshift@example.org' },
    http: { listen: new URL(url).host, publicUrl: url, tokens },
    ssh: { user: sshd.user, key: `file:${sshd.userKeyFile}`, knownHosts: sshd.knownHosts() },
    inventories: { site: { file: 'hosts.yaml' } },
  };
  site.write('nightshift.yaml', stringify(settings));
}

it.skipIf(!existsSync(CHROMIUM_PATH))(
  'two teams each start, watch, retry and approve their own job',
  async () => {
    const [sshd, smtp, site] = await Promise.all([
      startQuickSshd(),
      startSmtp({ hideSTARTTLS: true }),
      openSite(),
    ]);
    const browser = await launchChromium();
    onTestFinished(async () => {
      await Promise.all([browser.close(), site.close()]);
      sshd.stop();
      await smtp.close();
    });
    const url = `http://127.0.0.1:${await freePort()}`;
    writeSite(site, { url, sshd, smtp });
    await site.start('daemon').says('nightshift is ready');

    const users: Record<string, BrowserUser> = {};
    const otherThan = (team: string) => new RegExp(TEAMS.find((one) => one !== team)!, 'i');
    const mailsTo = (team: string) =>
      Promise.all(
        smtp.received
          .filter(({ to }) => to.includes(`${team}@example.org`))
          .map(async ({ raw }) => (await simpleParser(raw)).text ?? ''),
      );
    async function sees(team: string, text: string | RegExp): Promise<void> {
      await users[team]!.sees(text);
      expect(await users[team]!.page.content()).not.toMatch(otherThan(team));
    }

    for (const team of TEAMS) {
      const user = await openUser(browser, { device: 'desktop', scheme: 'light', script: true }, url);
      users[team] = user;
      await user.page.goto('/');
      await user.signIn(team);
      await sees(team, 'Your jobs');
      await user.page.getByRole('link', { name: `${team} repair` }).click();
      await user.tap('Preview');
      await user.tap('Start…');
      await user.page.getByRole('button', { name: `${team} repair` }).click();
      await sees(team, `checking ${team}`);
      await sees(team, 'repair failed on shared');
    }

    site.write('busy', '');
    for (const team of TEAMS) {
      site.write(`${team}-mended`, '');
      await users[team]!.tap('Retry failed hosts…');
      await users[team]!.tap('Retry failed hosts');
      await sees(team, 'The retry has started.');
      await sees(team, team === TEAMS[0] ? `checking ${team}` : 'which is held by another run');
    }
    rmSync(join(site.dir, 'busy'));

    for (const team of TEAMS) {
      const user = users[team]!;
      const mail = await eventually(`the question to ${team}`, async () =>
        (await mailsTo(team)).find((text) => text.includes(`Restart ${team} now?`)),
      );
      await user.page.goto(/http:\S+\/runs\/\S+/.exec(mail)![0]);
      await user.tap('Yes…');
      await user.tap('Answer yes');
      await sees(team, `${team} is back`);
      await user.page.goto('/');
      await sees(team, 'Nothing needs attention.');
      await user.audit();
      for (const path of ['/jobs', '/runs', '/activity?who=all', '/search?q=repair']) {
        await user.page.goto(path);
        await sees(team, `${team} repair`);
      }
      expect((await mailsTo(team)).join()).not.toMatch(otherThan(team));
    }
  },
);

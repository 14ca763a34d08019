/** The example `withdraw-image`, through the command line, with the simulated cloud and a real SMTP server. */
import { copyFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { openSite } from '../../../support/nightshift.ts';
import { openTestSimulator } from '../../../support/simulator.ts';
import { startSmtp } from '../../../support/smtp.ts';

const EXAMPLE = join(import.meta.dirname, '../../../../config/jobs/withdraw-image.yaml');

it('tells each user of an image once, with the proof of the site, and keeps what users typed as text', async () => {
  const simulated = await openTestSimulator({ servers: 8 });
  onTestFinished(() => simulated.close());
  const smtp = await startSmtp({ disabledCommands: ['STARTTLS'] });
  onTestFinished(() => smtp.close());
  const site = await openSite({ env: simulated.simulator.env });
  onTestFinished(() => site.close());
  mkdirSync(join(site.dir, 'jobs'));
  copyFileSync(EXAMPLE, join(site.dir, 'jobs/withdraw-image.yaml'));
  site.write(
    'nightshift.yaml',
    `dryRun: false
stateDir: state
jobsDir: jobs
http: { publicUrl: "https://nightshift.example.org" }
mail: { smtp: "smtp://127.0.0.1:${smtp.port}", from: cloud@example.org }
jobs: { withdraw-image: { armed: true } }`,
  );
  const [odd, other] = Object.values(simulated.simulator.world.state.servers);
  Object.assign(odd!, { name: '<b>x</b>\r\n{{ site.url }}' });
  for (const { metadata } of [odd!, other!]) metadata['nightshift:owner'] = 'ann@example.org';
  const run = [
    'run',
    'withdraw-image',
    '-o',
    'image=debian-12',
    '-o',
    'date=31 March\r\nBcc: eve@example.org',
  ];

  const dry = await site.nightshift(...run);
  expect(dry.out).toContain('The mail to');
  expect(smtp.received).toEqual([]);

  const real = await site.nightshift(...run, '--go');
  expect(real.exit).toBe(0);
  const recipients = smtp.received.flatMap(({ to }) => to);
  expect(recipients).toEqual([...new Set(recipients)]);
  expect(recipients).toHaveLength(smtp.received.length);
  const { raw } = smtp.received.find(({ to }) => to.includes('ann@example.org'))!;
  const [text, html] = raw.replaceAll('=\r\n', '').split('Content-Type: text/html');
  expect(raw.split('\r\n\r\n')[0]).not.toMatch(/^Bcc:/m);
  expect(text).toContain('<b>x</b> {{ site.url }} (ID');
  expect(text).toContain('https://nightshift.example.org/mail/verify/');
  expect(html).toContain('&lt;b&gt;x&lt;/b&gt; {{ site.url }}');

  const why = await site.nightshift('why', 'owner', 'ann@example.org');
  expect(why.out.replaceAll(/\s+/g, ' ')).toContain('The mail relay accepted it');
});

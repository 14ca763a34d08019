/** The four nights in Concepts, and the tutorial's morning mail, are those of a site with the settings of `init`. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../src/common/time/duration.ts';
import { openDaemonSite } from '../support/campaigns/daemon-site.ts';
import { STARTER_OPTIONS } from '../support/starter-options.ts';

const read = (page: string): string => readFileSync(new URL(`../../docs/${page}`, import.meta.url), 'utf8');
const unwrapped = (text: string): string => text.replaceAll(/\s+/g, ' ');

it('twelve hosts of two kinds get a kernel as the manual shows', async () => {
  const campaign = {
    armed: true,
    window: 'nightly',
    schedule: '30 22 * * *',
    options: { ...STARTER_OPTIONS, pollMs: 30_000 },
  };
  const window = { open: '22:00', startBy: '04:00', backBy: '05:00' };
  const site = await openDaemonSite({ hosts: 12, window, jobs: { 'reboot-hypervisors': campaign } });
  await site.reload({ patchWithin: '14d' });
  const hosts = Object.values(site.world.state.hypervisors);
  for (const [i, host] of hosts.entries()) {
    host.packages = { mirror: { kernel: '6.1.0-30-amd64' } };
    host.cpuInfo = { model: i < 8 ? 'Skylake' : 'Icelake', features: ['aes'] };
  }

  const rows: string[] = [];
  for (const night of [1, 2, 3, 4]) {
    const before = hosts.map(({ boots }) => boots);
    await site.skip(night === 1 ? 10 * HOUR_MS : DAY_MS);
    const rebooted = hosts.filter(({ boots }, i) => boots !== before[i]).map(({ name }) => name);
    rows.push(`| ${night} | ${rebooted.join(', ') || 'None'} |`);
  }

  expect(read('concepts.md').match(/^\| \d \| .+? \|/gm)).toEqual(rows);
  const { subject, text } = site.mailsToOperators()[0]!;
  const [sample] = /^Subject: [^`]+/m.exec(read('getting-started.md'))!;
  expect(unwrapped(`Subject: ${subject} ${text}`)).toContain(unwrapped(sample));
});

/** Templates of mails to owners, and the limits on what a template can do. */

import { expect, it } from 'vitest';
import { siteIdentityOf } from '../../../src/core/config/site.ts';
import { EXAMPLE_SITE, exampleLinks } from '../../../src/core/mail/mail-examples.ts';
import { openTemplates, readTemplates, templateFaults } from '../../../src/core/mail/mail-templates.ts';
import { MAIL_TEMPLATES, TEMPLATES } from '../../../src/core/mail/template-list.ts';
import type { MaintenanceMailData } from '../../../src/modules/hypervisors/notices/mails/site-templates.ts';

const ours = await readTemplates();

const WHY = '6.1.0-18 runs, 6.1.0-28 boots next';
const DEADLINE = '2026-12-08T23:00:00.000Z';
const GPU_A = {
  id: '3f2a',
  name: 'gpu-a',
  projectId: 'alpha',
  how: 'ask',
  why: 'PCI device',
  outlook: null,
  status: 'ACTIVE',
  instead: null,
} as const;
const FACTS: MaintenanceMailData = {
  owner: { name: 'alice', by: 'user' },
  hypervisor: 'hv19',
  why: WHY,
  servers: [GPU_A],
  hypervisors: [{ name: 'hv19', why: WHY, deadline: DEADLINE, servers: [GPU_A] }],
  reminder: false,
  earliest: '2026-11-26T23:00:00.000Z',
  deadline: DEADLINE,
};

it('finds no errors in the built-in mail templates', () => {
  expect(templateFaults(ours)).toEqual([]);
});

it.each(MAIL_TEMPLATES)(
  'every %s mail has a signature, says how to verify it, and uses no internal terms',
  (name) => {
    const links = exampleLinks('https://cloud.example.org');
    const templates = openTemplates(ours, 'UTC', EXAMPLE_SITE);
    for (const facts of Object.values(TEMPLATES[name].examples)) {
      const { subject, text, html } = templates.write(name, facts, links);

      for (const words of [
        'The Example Cloud team',
        'support@example.org',
        links.verify,
        'You are receiving this mail because',
      ])
        expect(text).toContain(words);
      expect(subject + text).not.toMatch(
        /hypervisor|hv19|drain|migrat|escalat|finding|nightshift|reboot-required/i,
      );
      expect(wordsOf(html.replaceAll(/<[^>]*>|&amp;|&#34;/g, ' '))).toEqual(wordsOf(text));
    }
  },
);

function wordsOf(text: string) {
  return text.replaceAll(/https:\S+/g, '').match(/\w+/g);
}

it('renders a patch notice from data stored by the first release', () => {
  const { mentioned: _, measures: __, ...old } = TEMPLATES['patch-notice'].examples.first!;

  expect(openTemplates(ours, 'UTC').write('patch-notice', old).text).toContain('you created these servers');
});

it.each([
  [{}, undefined, 'cloud team', ''],
  [{}, 'Nightshift <nightshift@localhost>', 'cloud team', ''],
  [{}, 'ops@example.org', 'cloud team', 'ops@example.org'],
  [{}, '"The Science Cloud Team" <ops@example.org>', 'Science Cloud Team', 'ops@example.org'],
  [
    { name: 'Example Cloud', contact: 'extension 12' },
    'Patching <ops@example.org>',
    'Example Cloud team',
    'extension 12',
  ],
])('with the site settings %j and the sender %s, mails are signed by the %s', (site, from, team, contact) => {
  expect(siteIdentityOf({ site, ...(from && { mail: { from } }) })).toMatchObject({ team, contact });
});

it('the mail to an owner says what will happen, why and when, and lists the choices', () => {
  const { subject, text } = openTemplates(ours, 'Europe/London').write('reboot-consent', FACTS);

  expect(subject).toBe('May we restart 1 of your servers? Please answer by Tue 8 Dec 2026');
  expect(text).toContain('Technical reason: PCI device');
  expect(text).toContain('by Tue 8 Dec 2026');
  expect(text).toContain('not stop this server before Thu 26 Nov 2026 23:00');
  expect(text).toContain('openstack server set --property nightshift:drain=stop 3f2a');
});

it('the mail to a server owner lists servers from several hypervisors together, under the earliest deadline', () => {
  const gpuB = { ...GPU_A, id: '91cc', name: 'gpu-b' };
  const other = {
    name: 'hv20',
    why: 'its update waits',
    deadline: '2026-12-10T23:00:00.000Z',
    servers: [gpuB],
  };
  const both = { ...FACTS, hypervisor: '', why: '', servers: [GPU_A, gpuB] };
  const facts = { ...both, hypervisors: [...FACTS.hypervisors, other], reminder: true };

  const { subject, text, html } = openTemplates(ours, 'UTC').write('reboot-consent', facts);

  expect(subject).toMatch(/^Reminder: May we restart 2 of your servers/);
  expect(text).toContain('by Tue 8 Dec 2026');
  expect(text).not.toContain('by Thu 10 Dec 2026');
  for (const id of ['3f2a', '91cc'])
    expect(text).toContain(`openstack server set --property nightshift:drain=stop ${id}`);
  expect(html).toContain('<b>gpu-b</b>');
});

it('names that are inserted into a mail cannot inject headers, lines or HTML', () => {
  const name = 'a\r\nBcc: all@example.org\n\n<script>alert(1)</script>\u202e';
  const servers = [{ ...GPU_A, name }];
  const hypervisors = [{ ...FACTS.hypervisors[0]!, name, servers }];
  const evil = { ...FACTS, hypervisor: name, servers, hypervisors };

  const { subject, text, html } = openTemplates(ours, 'UTC').write('reboot-consent', evil);

  expect(subject).not.toMatch(/\p{Cc}/u);
  expect(text).not.toMatch(/^Bcc:/m);
  expect(html).not.toContain('<script>');
  expect(html).toContain('&lt;script&gt;');
  expect(html).not.toContain('\u202e');
});

it.each([
  ['Subject: x\n\n{{ servr }}', 'undefined variable: servr', 3],
  ['Subject: x\n\n{{ why | shout }}', 'undefined filter: shout', 3],
  ['Subject: x\n\n{% if why %}', 'tag {% if why %} not closed', 3],
  ['Subject: x\n\n{% include "package.json" %}', 'ENOENT: Failed to lookup "package.json" in "."', 3],
  ['Hello', 'the first line must be `Subject: …`, and the second line must be empty', undefined],
])('reports the error in the template %j with its line number', (text, message, line) => {
  expect(templateFaults({ ...ours, own: { 'reboot-consent.txt': text } })).toEqual([
    { file: 'reboot-consent.txt.liquid', message, ...(line !== undefined && { line }) },
  ]);
});

/** Imported jobs do what they did in Rundeck, when they run with a real shell, Python, Ansible and sshd. */
import { copyFileSync, globSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import type { Site } from '../../support/nightshift.ts';
import { openSshSite } from '../../support/ssh-site.ts';
import { startQuickSshd } from '../../support/sshd.ts';

const WORD = `it's "a" {{ 6 * 7 }} \`word\``;
const options = [
  { name: 'word', value: WORD },
  { name: 'count', value: '20' },
];

let site: Site;
beforeAll(async () => {
  const sshd = await startQuickSshd();
  site = await openSshSite([sshd], {
    jobs: { job: { armed: true } },
    localCommands: { jobs: ['job'] },
    inventories: { staging: { file: 'hosts.yaml' }, production: { file: 'production.yaml' } },
  });
  const at = `hostname: "127.0.0.1:${sshd.port}"`;
  // No job may reach the nodes of another project, or be hindered by one that has the name of its own node.
  site.write(
    'production.yaml',
    `prod-db1: { ${at}, tags: db }\nweb1: { hostname: "127.0.0.1:${sshd.port}", username: other }`,
  );
  site.write('hosts.yaml', `web1: { ${at}, username: ${sshd.user}, tags: web }\ndb1: { ${at}, tags: db }`);
});
afterAll(() => site.close());

/** Imports the jobs, runs the first, and returns the lines that they wrote to the file `OUT`. */
async function linesOf(name: string, ...jobs: object[]): Promise<string[]> {
  const [out, folder] = [join(site.dir, `${name}.txt`), join(site.dir, name)];
  const exported = jobs.map((job) => ({ name: 'job', options, ...job }));
  site.write('export.json', JSON.stringify(exported).replaceAll('OUT', out));
  const imported = await site.nightshift(
    'import',
    'rundeck',
    'export.json',
    '--project',
    'staging',
    '--out',
    folder,
  );
  expect(imported.exit, imported.out + imported.err).toBe(0);
  for (const file of globSync(`${folder}/*.yaml`)) copyFileSync(file, join(site.dir, 'jobs', basename(file)));

  const { state, error } = await site.json<RunRecord>('run', 'job', '--go');
  expect([state, error]).toEqual(['succeeded', undefined]);
  return readFileSync(out, 'utf8').trimEnd().split('\n');
}

it('runs imported scripts, local commands and a job reference that overrides the nodes', async () => {
  const python = `#!/usr/bin/env python3
# It's @option.word@
print("<@option.word@> %d" % (@option.count@ + 1), file=open('OUT', 'a'))`;
  const commands = [
    { script: python },
    { script: '#!/bin/sh\necho "$# $2 kim@@@option.count@" >>OUT', args: '$((1+1)) ${option.word}' },
    { type: 'localexec', nodeStep: true, configuration: { command: `sh -c 'echo "$*" >>OUT' sh a | $HOME` } },
    { jobref: { name: 'other', nodefilters: { filter: 'tags: db' } } },
  ];
  const other = { name: 'other', sequence: { commands: [{ exec: 'echo ${node.name} >>OUT' }] } };

  expect(
    await linesOf('scripts', { nodefilters: { filter: 'web1' }, sequence: { commands } }, other),
  ).toEqual([`<${WORD}> 21`, `2 ${WORD} kim@20`, 'a | $HOME', 'db1']);
});

it('runs an imported inline playbook on the same hosts, with its options and extra variables', async () => {
  const step = (hosts: string, more: object = {}) => ({
    type: 'com.batix.rundeck.plugins.AnsiblePlaybookInlineWorkflowStep',
    configuration: {
      'ansible-playbook-inline': `- hosts: "${hosts}"
  gather_facts: false
  vars:
    text: \${option.word} on {{ inventory_hostname }}
  tasks:
    - raw: |
        echo {{ text | quote }} {{ size }} \${option.count} >>OUT`,
      'ansible-extra-vars': 'size: ${option.count}G',
      ...more,
    },
  });
  const commands = [step('all'), step('*db1:localhost', { 'ansible-disable-limit': true })];
  const lines = await linesOf('playbook', { nodefilters: { filter: 'tags: web' }, sequence: { commands } });

  expect(lines.toSorted()).toEqual(['db1', 'localhost', 'web1'].map((host) => `${WORD} on ${host} 20G 20`));
});

/** Playbooks and inventories, with a real Ansible and a real sshd. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import { readAnsibleInventory } from '../../../src/core/hosts/ansible.ts';
import { routeTo } from '../../../src/core/hosts/ssh/ssh-route.ts';
import type { Site } from '../../support/nightshift.ts';
import { openSshSite } from '../../support/ssh-site.ts';
import { startSshd } from '../../support/sshd.ts';

let site: Site;
beforeAll(async () => {
  const sshd = await startSshd();
  const jobs = ['job'];
  site = await openSshSite([sshd], {
    jobs: { job: { armed: true } },
    localCommands: { jobs },
    secrets: { c: { from: 'cmd:cat c', jobs } },
  });
  const at = `address: 127.0.0.1, port: ${sshd.port}, groups: [web]`;
  site.write('hosts.yaml', `hosts:\n  web1: { ${at} }\n  web2: { ${at} }`);
  site.write('c', 'Zq7x-command');
});
afterAll(() => site.close());

describe('Ansible', () => {
  const readInventory = (file: string, addresses = {}) =>
    readAnsibleInventory('lab', file, {
      addresses,
      cwd: site.dir,
      env: { PATH: process.env.PATH, HOME: site.dir, LANG: 'C.UTF-8' },
    });

  it('runs an Ansible playbook on the target host with the configured SSH login, and does not evaluate Jinja expressions in values', async () => {
    site.write(
      'play.yml',
      `- { hosts: web, gather_facts: false, tasks: [raw: "echo {{ inventory_hostname }} {{ word | quote }} {{ token | length }} >>${site.dir}/played"] }`,
    );
    site.write(
      'jobs/job.yaml',
      `summary: Try
targets: { from: hosts, where: { name: web1 } }
options: { word: { type: string, default: "{{ 6 * 7 }}" } }
steps: [{ ansible: { playbook: ../play.yml, vars: { word: "{{ options.word }}", token: "{{ secrets.c }}" } } }]`,
    );

    const { state, error } = await site.json<RunRecord>('run', 'job', '--go');

    expect([state, error]).toEqual(['succeeded', undefined]);
    expect(readFileSync(join(site.dir, 'played'), 'utf8')).toBe('web1 {{ 6 * 7 }} 12\n');
  });

  it.for([
    ['a byte order mark before a comment', Buffer.from('\uFEFF# ours\r\nweb1 room=Büro\r\n')],
    ['a byte order mark before a host', Buffer.from('\uFEFFweb1 room=Büro\r\n')],
    [
      'a comment in Latin-1',
      Buffer.concat([Buffer.from('# Büro\n', 'latin1'), Buffer.from('web1 room=Büro')]),
    ],
  ] as const)('reads an inventory with %s like a clean one', async ([, bytes]) => {
    writeFileSync(join(site.dir, 'windows.ini'), bytes);

    expect(await readInventory('windows.ini')).toMatchObject([{ name: 'web1', vars: { room: 'Büro' } }]);
  });

  it.for([
    ['starts with a byte order mark', Buffer.from('\uFEFF[web]\r\nweb1\r\n')],
    ['file is not UTF-8', Buffer.from('\uFEFF[web]\r\nweb1\r\n', 'utf16le')],
    ['2 of the file is not UTF-8', Buffer.from('[web]\nweb1 room=Büro\n', 'latin1')],
  ] as const)('names the encoding if Ansible cannot read an inventory: %s', async ([cause, bytes]) => {
    writeFileSync(join(site.dir, 'windows.ini'), bytes);

    await expect(readInventory('windows.ini')).rejects.toThrow(cause);
  });

  it('names a comment that Ansible takes for part of a user name, and ignores an empty one', async () => {
    site.write('hosts.ini', 'db1 ansible_user=\n[web]\nweb1\n[web:vars]\nansible_user=deploy # ours\n');

    expect(await readInventory('hosts.ini')).toMatchObject([
      { name: 'db1', access: { user: undefined } },
      { name: 'web1', unusable: expect.stringContaining('the comment in "deploy # ours"') },
    ]);
  });

  it('reads Ansible inventories with ranges, nested groups and connection variables', async () => {
    site.write(
      'hosts.ini',
      `[web]\nweb[01:02] nightshift_tags=eu,new\nwin ansible_connection=winrm\n[prod:children]\nweb\n[prod:vars]\nansible_port=2222\nansible_ssh_common_args='-o ProxyJump=gate'`,
    );
    expect(await readInventory('hosts.ini')).toMatchObject([
      { name: 'web01', groups: ['prod', 'web'], tags: ['eu', 'new'], access: { port: 2222, jump: 'gate' } },
      { name: 'web02' },
      { name: 'win', unusable: "the host's ansible_connection is winrm, but Nightshift supports only SSH" },
    ]);
  });

  it('uses a host with Jinja in its connection variables, as in Kayobe, only if ssh.addresses has its address', async () => {
    const vars = {
      ansible_host: '{{ admin_oc_net_name | net_ip }}',
      ansible_user: '{{ kayobe_ansible_user }}',
      ansible_port: 2222,
    };
    site.write('kayobe.yaml', JSON.stringify({ overcloud: { hosts: { ctl1: null, ctl2: null }, vars } }));
    const settings = { user: 'stack', addresses: { ctl1: '10.0.0.11' } };

    const [listed, unlisted] = await readInventory('kayobe.yaml', settings.addresses);

    expect(listed?.unusable).toBeUndefined();
    expect(routeTo('ctl1', settings, listed?.access).to).toMatchObject({
      user: 'stack',
      host: '10.0.0.11',
      port: 2222,
    });
    expect(unlisted?.unusable).toContain('ssh.addresses');
  });

  it('reports the line number of an error in an Ansible inventory without revealing the password in that inventory', async () => {
    site.write('bad.ini', '[db]\ndb1 ansible_password="Zq7x');
    await expect(readInventory('bad.ini')).rejects.toThrow(
      /^(?!.*Zq7x).*line 2 of \S+bad\.ini; to see the details, run `ansible-inventory --list -i bad\.ini`$/,
    );
  });
});

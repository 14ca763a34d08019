/** Real clients of Rundeck's API against a daemon, with an imported job and a node file. */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Running, Site } from '../../support/nightshift.ts';
import { freePort } from '../../support/ports.ts';
import { openSshSite } from '../../support/ssh-site.ts';
import { startSshd } from '../../support/sshd.ts';

const GREET = {
  name: 'greet',
  uuid: 'id-of-greet',
  options: [{ name: 'first_name', required: true }],
  nodefilters: { filter: 'tags: web' },
  sequence: {
    commands: [
      { script: 'echo hello @option.first_name@ from @node.name@; [ @option.first_name@ != nobody ]' },
    ],
  },
};

let site: Site;
let daemon: Running;
let url: string;
beforeAll(async () => {
  const [sshd, port] = [await startSshd(), await freePort()];
  url = `http://127.0.0.1:${port}`;
  const tokens = ['operate', 'read'].map((may) => ({
    name: may,
    may,
    sha256: createHash('sha256').update(may).digest('hex'),
  }));
  const jobs = {
    'id-of-greet': { job: 'greet', options: { first_name: 'firstName' } },
    'id-of-follow': { job: 'follow-log', name: 'Follow log', project: 'site' },
  };
  site = await openSshSite([sshd], {
    http: { listen: `127.0.0.1:${port}`, tokens },
    jobs: { greet: { armed: true }, 'follow-log': { armed: true } },
    rundeck: { api: true, jobs },
  });
  const node = { hostname: `127.0.0.1:${sshd.port}`, tags: 'web' };
  site.write('hosts.yaml', JSON.stringify({ web01: node, web02: node }));
  const script = `echo following @node.name@; while [ -e ${site.dir} ]; do sleep 0.2; done`;
  const follow = {
    name: 'Follow log',
    nodefilters: { filter: 'tags: web' },
    sequence: { commands: [{ script }, { exec: 'sleep 600' }] },
  };
  site.write('export.json', JSON.stringify([GREET, follow]));
  await site.nightshift('import', 'rundeck', 'export.json', '--project', 'site', '--out', 'jobs');
  daemon = site.start('daemon');
  await daemon.says('nightshift is ready');
});
afterAll(async () => {
  daemon.child.kill();
  await daemon.ended;
  await site.close();
});

function ask(
  path: string,
  { token = 'operate', form }: { token?: string; form?: Record<string, string> } = {},
): Promise<Response> {
  const body = form && { method: 'POST', body: new URLSearchParams(form) };
  return fetch(`${url}/api/41/${path}`, { headers: { 'X-Rundeck-Auth-Token': token }, ...body });
}

it("starts a job for community.general.rundeck_job_run, and returns the job's output and result", async () => {
  const args = {
    url,
    api_token: 'operate',
    job_id: 'id-of-greet',
    job_options: { first_name: 'Kim' },
    filter_nodes: 'name: web02',
    wait_execution_delay: 1,
  };
  const task = { 'community.general.rundeck_job_run': args, register: 'run' };
  site.write(
    'play.json',
    JSON.stringify([{ hosts: 'localhost', gather_facts: false, tasks: [task, { debug: { var: 'run' } }] }]),
  );
  const env = { PATH: process.env.PATH, HOME: site.dir, LC_ALL: 'C.UTF-8' };
  const running = promisify(execFile)('ansible-playbook', ['play.json'], { cwd: site.dir, env });
  running.child.stdin?.end();
  const { stdout } = await running;

  expect(stdout).toContain('"output": "hello Kim from web02"');
  expect(stdout).toContain('"status": "succeeded"');
});

const PYRUNDECK = `
import json, sys, time
from pyrundeck import Rundeck
rundeck = Rundeck(sys.argv[1], token='operate', api_version=41)
rundeck.system_info()
id = rundeck.run_job_by_name('Follow log', node_filter='name: web02')['id']
def until(read):
    while not (found := read()): time.sleep(0.2)
    return found
entries = until(lambda: rundeck.execution_output_by_id(id)['entries'])
rundeck.abort_execution(id)
until(lambda: rundeck.execution_output_by_id(id)['completed'])
print(json.dumps([entries[0], rundeck.execution_info_by_id(id)]))`;

it('lets pyrundeck find a job by its name, start it on one node, follow it and abort it', async () => {
  const { stdout } = await promisify(execFile)('/usr/bin/python3', ['-c', PYRUNDECK, url], {
    cwd: site.dir,
    env: {},
  });

  expect(JSON.parse(stdout)).toMatchObject([
    { node: 'web02', log: 'following web02' },
    { status: 'aborted', project: 'site', job: { name: 'Follow log' } },
  ]);
});

it('the Rundeck-compatible API accepts options in argString, and allows only operators to abort an execution', async () => {
  await site.nightshift('freeze');
  const { id } = (await (
    await ask('job/id-of-greet/run', { form: { argString: '-first_name "Kim L"' } })
  ).json()) as { id: number };

  expect((await ask(`execution/${id}/abort`, { token: 'read' })).status).toBe(403);
  expect(await (await ask(`execution/${id}/abort`)).json()).toMatchObject({ abort: { status: 'pending' } });
  await expect
    .poll(async () => (await ask(`execution/${id}`)).json(), { timeout: 120_000 })
    .toMatchObject({ status: 'aborted' });
});

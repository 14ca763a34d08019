/** The command line against a fake OpenStack API: credentials, failures, Ctrl-C, and resuming afterwards. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import { openSite, type Site } from '../../../support/nightshift.ts';
import { type FakeOpenStack, type Reply, startFakeOpenStack } from '../api/fake-openstack.ts';

let cloud: FakeOpenStack;
let site: Site;
beforeEach(async () => {
  cloud = await startFakeOpenStack();
  site = await openSite({ env: environment() });
});
afterEach(async () => {
  await site.close();
  await cloud.stop();
});

function environment(): Record<string, string> {
  return {
    OS_AUTH_URL: `${cloud.url}/identity/v3`,
    OS_USERNAME: 'admin',
    OS_PASSWORD: 'secret',
    OS_PROJECT_NAME: 'admin',
    OS_USER_DOMAIN_ID: 'default',
    OS_PROJECT_DOMAIN_ID: 'default',
  };
}

it.each(['hv01.lab.example', 'hv01'])(
  'finds the hypervisor %s in the cloud when an operator claims it',
  async (hypervisor) => {
    const { exit, out, err } = await site.nightshift('claim', hypervisor, '--until', '1h', '--reason', 'x');

    expect(out).toContain(`${hypervisor} is claimed by kim`);
    expect({ exit, err }).toEqual({ exit: 0, err: '' });
  },
);

it('refuses to claim a hypervisor that the cloud does not have', async () => {
  const { exit, err } = await site.nightshift('claim', 'hv001', '--until', '1h', '--reason', 'x');

  expect(err).toContain('no hypervisor named hv001; did you mean hv01?');
  expect([exit, await site.json('claims')]).toEqual([2, []]);
});

const AWAY: Reply = { status: 503, headers: { 'retry-after': '600' }, body: 'maintenance' };

it('uses the cloud from the environment', async () => {
  const { exit, out } = await site.nightshift('run', 'count-hypervisors');

  expect(out).toContain('5 hypervisors.\nhv01.lab.example\n');
  expect(exit).toBe(0);
});

it.each<{ what: string; arrange: () => void; error: RegExp }>([
  {
    what: 'Keystone is unreachable',
    arrange: () => cloud.instead('POST /auth/tokens', AWAY),
    error: /Keystone login to the cloud from the OS_\* environment variables returned 503 with "maintenance"/,
  },
  {
    what: 'Nova answers 500',
    arrange: () =>
      cloud.instead('GET /os-hypervisors/detail', { ...AWAY, status: 500, body: 'Unexpected API Error.' }),
    error: /GET \/os-hypervisors\/detail to Nova .*500/,
  },
  {
    what: 'Nova answers 409',
    arrange: () => cloud.instead('GET /os-hypervisors/detail', { status: 409, body: {} }),
    error: /GET \/os-hypervisors\/detail to Nova .*409/,
  },
])(
  'shows the reason and a working resume command if a run fails because $what',
  async ({ arrange, error }) => {
    arrange();

    const failed = await site.nightshift('run', 'count-hypervisors');
    const [, id = ''] = /nightshift resume (\S+)/.exec(failed.out) ?? [];

    expect(failed.exit).toBe(1);
    expect((await site.json<RunRecord>('show', id)).error).toMatch(error);
    expect(failed.out).toContain('failed at the step');
    const resumed = await site.nightshift('resume', id);
    expect(resumed.out).toContain('5 hypervisors.');
    expect(resumed.exit).toBe(0);
  },
);

it('signs in again when a token was revoked', async () => {
  cloud.instead('GET /os-hypervisors/detail', { status: 401, body: {} });

  const { exit } = await site.nightshift('run', 'count-hypervisors');

  expect(exit).toBe(0);
  expect(cloud.keystone.requests).toHaveLength(2);
});

it('lets Ctrl-C interrupt a run while Nova is not responding, and resumes the run later', async () => {
  cloud.instead('GET /os-hypervisors/detail', 'silence');
  const running = site.start('run', 'count-hypervisors');
  await expect.poll(() => cloud.log).toContain('GET /os-hypervisors/detail');

  running.child.kill('SIGINT');
  const { exit, out } = await running.ended;
  const [, id = ''] = /nightshift resume (\S+)/.exec(out) ?? [];

  expect(exit).toBe(75);
  expect((await site.json<RunRecord>('show', id)).state).toBe('queued');
  expect((await site.nightshift('resume', id)).out).toContain('5 hypervisors.');
});

it.each<[string, Record<string, string>, RegExp]>([
  ['the password is wrong', { OS_PASSWORD: 'hunter2' }, /Keystone login .*401/],
  ['no cloud is configured', { OS_AUTH_URL: '' }, /OpenStack: 1 error in its settings/],
  [
    'settings are incomplete',
    { OS_PASSWORD: '', OS_USERNAME: '' },
    /the cloud from the OS_\* environment variables: 2 errors in its settings/,
  ],
])('fails the run immediately when %s, without showing secrets', async (_, env, error) => {
  const other = await openSite({ env: { ...environment(), ...env } });
  try {
    const { exit, out, err } = await other.nightshift('run', 'count-hypervisors');

    expect((await other.json<RunRecord>('show', 'count-hypervisors')).error).toMatch(error);
    expect(out + err).not.toContain('hunter2');
    expect(exit).toBe(1);
  } finally {
    await other.close();
  }
});

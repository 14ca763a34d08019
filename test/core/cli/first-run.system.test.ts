/** The way of a new operator: `init`, `check-config --connect` and a dry run, on the simulated cloud over HTTP and SSH. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import type { Connection } from '../../../src/core/connections/check.ts';
import { startPakiti } from '../../modules/patching/support/pakiti.ts';
import { openSite, type Site } from '../../support/nightshift.ts';
import { openTestSimulator, type TestSimulator } from '../../support/simulator.ts';
import { makeCertificate, reply, type Smtp, startSmtp } from '../../support/smtp.ts';

const EXAMPLES = join(import.meta.dirname, '../../../config');
let cloud: TestSimulator;
let relay: Smtp;
let site: Site;

const read = (file: string) => readFileSync(join(site.dir, file), 'utf8');

beforeAll(async () => {
  cloud = await openTestSimulator({ hypervisors: 3 });
  const { ca, ...certificate } = makeCertificate();
  relay = await startSmtp({
    ...certificate,
    secure: true,
    onAuth: ({ password }, _, done) =>
      password === 'right#one' ? done(null, { user: 'ops' }) : done(reply(535, `${password} is wrong`)),
  });
  site = await openSite();
  const { env, ssh } = cloud.simulator;
  const auth = Object.fromEntries(
    ['auth_url', 'username', 'password', 'project_name', 'user_domain_id', 'project_domain_id'].map((key) => [
      key,
      env[`OS_${key.toUpperCase()}`],
    ]),
  );
  site.write(
    'clouds.yaml',
    JSON.stringify({ clouds: { prod: { auth }, stale: { auth: { ...auth, password: 'expired' } } } }),
  );
  site.write('environment', 'RIGHT=right#one\nWRONG=hunter2\n');
  site.write('ca.pem', ca);
  site.write('key', ssh.key);
  site.write('known_hosts', ssh.knownHosts);
  site.write('empty', '');
  site.write('scan.ndjson', '{"host":"web-1","findings":[]}\n{"hosts":1}\n');
});

afterAll(() => Promise.all([site.close(), cloud.close(), relay.close()]));

describe('init', () => {
  it('nightshift init asks which cloud to use if there are several', async () => {
    const { exit, err } = await site.nightshift('-c', 'new/site.yaml', 'init');

    expect({ exit, err }).toEqual({ exit: 2, err: expect.stringContaining('prod and stale') });
    expect(existsSync(join(site.dir, 'new'))).toBe(false);
  });

  it('nightshift init writes a valid configuration with a token hash, and creates an SSH key if there is none', async () => {
    const { out } = await site.nightshift('-c', 'new #1/site.yaml', 'init', '--cloud', 'prod');

    const token = /ns_[\w-]{43}/.exec(out)![0];
    const key = join(site.dir, 'new #1/id_ed25519');
    expect(parse(read('new #1/site.yaml'))).toMatchObject({
      dryRun: true,
      http: { tokens: [{ sha256: createHash('sha256').update(token).digest('hex') }] },
    });
    expect(out).toContain(`nightshift -c 'new #1/site.yaml' check-config --connect`);
    expect(statSync(key).mode & 0o777).toBe(0o600);
    expect(execFileSync('ssh-keygen', ['-yf', key], { encoding: 'utf8' })).toBe(
      readFileSync(`${key}.pub`, 'utf8'),
    );
    expect(await site.nightshift('-c', 'new #1/site.yaml', 'check-config')).toMatchObject({
      exit: 0,
      err: expect.stringMatching(/^Nightshift cannot meet patchWithin by itself yet, [^\n]+\n$/),
    });
  });

  it('nightshift init never overwrites an existing configuration', async () => {
    const before = read('nightshift.yaml');

    expect((await site.nightshift('init', '--cloud', 'prod')).exit).toBe(2);
    expect(read('nightshift.yaml')).toBe(before);
  });
});

it('accepts the example configuration unchanged', async () => {
  const { exit, out } = await site.nightshift(
    '-c',
    join(EXAMPLES, 'nightshift.example.yaml'),
    'check-config',
  );

  expect({ exit, out }).toEqual({ exit: 0, out: expect.stringContaining('none, because dryRun is true') });
});

it.for([
  ['without the section mail', '{}', 'notices to owners wait for one'],
  ['in a folder', 'mail: { folder: out }', 'which counts as delivered'],
] as const)('says what becomes of notices %s', async ([, config, words]) => {
  const file = join(site.dir, 'only-mail.yaml');
  onTestFinished(() => rmSync(file));
  writeFileSync(file, config);

  expect((await site.nightshift('-c', file, 'check-config')).out.replaceAll(/\s+/g, ' ')).toContain(words);
});

describe('the configuration that init writes, with mail and a feed added', () => {
  let text: string;
  let written: Record<string, object>;

  beforeAll(async () => {
    rmSync(join(site.dir, 'nightshift.yaml'));
    await site.nightshift(
      'init',
      '--cloud',
      'prod',
      '--ssh-user',
      cloud.simulator.ssh.user,
      '--ssh-key',
      'key',
    );
    text = read('nightshift.yaml');
    written = parse(text) as typeof written;
  });

  function configure({
    ssh,
    mail,
    ...more
  }: {
    ssh?: object;
    mail?: object;
    [key: string]: unknown;
  } = {}): void {
    const settings = {
      ...written,
      ssh: { ...written.ssh, knownHosts: 'known_hosts', addresses: cloud.simulator.ssh.addresses, ...ssh },
      mail: {
        smtp: `smtps://127.0.0.1:${relay.port}`,
        ca: 'ca.pem',
        user: 'ops',
        password: 'env:RIGHT',
        from: 'ops@example.org',
        ...mail,
      },
      feeds: { scan: { drop: { file: 'scan.ndjson' } } },
      ...more,
    };
    site.write('nightshift.yaml', JSON.stringify(settings));
  }

  async function connect() {
    const { exit, out } = await site.nightshift('--json', 'check-config', '--connect');
    const { connections } = JSON.parse(out) as { connections: Connection[] };
    const failures = connections
      .filter(({ result }) => result === 'failed')
      .map(({ name, detail, fix }) => `${name}: ${detail} ${fix}`);
    return {
      exit,
      failures,
      ok: connections.filter(({ result }) => result === 'ok').map(({ name }) => name),
    };
  }

  it('nightshift init configures no schedule, so that allowing a job to make changes does not start unattended reboots', () => {
    expect(written.jobs).toEqual({
      'reboot-hypervisors': expect.not.objectContaining({ schedule: expect.anything() }),
    });
  });

  it('reports a host aggregate that does not exist, even in a dry run', async () => {
    configure({ jobs: { 'reboot-hypervisors': { armed: { aggregates: ['canray'] } } } });
    const warning =
      'The job is armed for the aggregate "canray", but no hypervisor is in an aggregate of that name.';

    expect(await connect()).toMatchObject({ exit: 78, failures: [expect.stringContaining(warning)] });
    expect((await site.nightshift('run', 'reboot-hypervisors')).out).toContain(warning);
  });

  it('reports each project that does not exist, whichever job names it', async () => {
    configure({
      jobs: {
        'reboot-hypervisors': { options: { projects: { alpha: 'never', alhpa: 'never' } } },
        'defragment-hypervisors': { options: { classes: [{ class: 'db', project: 'nobody' }] } },
      },
    });

    expect(await connect()).toMatchObject({
      exit: 78,
      failures: [expect.stringContaining('Did you mean "alpha"?'), expect.stringContaining('"nobody"')],
    });
  });

  it('the connection check connects to every configured service, and sends no mail', async () => {
    configure();

    expect(await connect()).toEqual({
      exit: 0,
      failures: [],
      ok: [
        'Redis',
        'Keystone',
        'Nova',
        'Placement',
        'Neutron',
        'Glance',
        'Cinder',
        'SSH',
        'guests',
        'libvirt',
        'next kernel',
        'right to reboot',
        'right to install',
        'readiness',
        'test server',
        'going back',
        'feed scan',
        'mail relay',
      ],
    });
    expect(relay.received).toEqual([]);
  });

  it.each([
    [
      'a wrong password',
      { clouds: { main: { cloud: 'stale' } } },
      /^Keystone: .*401.*openstack token issue/s,
    ],
    ['an unknown host key', { ssh: { knownHosts: 'empty' } }, /^SSH: .*SHA256:.*host key in \S+empty/s],
    ['a wrong SSH user', { ssh: { user: 'nobody' } }, /^SSH: .*refused the login of nobody.*`ssh\.user`/s],
    ['an unknown CA', { mail: { ca: undefined } }, /^mail relay: .*Set `mail\.ca`/s],
    [
      'a refused login, without its password',
      { mail: { password: 'env:WRONG' } },
      /^mail relay: .*\[secret\] is wrong.*`mail\.password`/s,
    ],
    [
      'a missing feed',
      { feeds: { scan: { drop: { file: 'gone.csv' } } } },
      /^feed scan: .*gone\.csv.*`feeds\.scan`/s,
    ],
  ])('the connection check explains how to fix %s', async (_, change, explanation) => {
    configure(change);

    expect(await connect()).toMatchObject({ exit: 78, failures: [expect.stringMatching(explanation)] });
  });

  const UNKNOWN_HOST_KEYS = { ssh: { knownHosts: 'empty' } };
  const NOTICES = { 'patch-compliance': { schedule: '0 9 * * *', options: { feed: 'scan' } } };

  it.each([
    ['SSH', UNKNOWN_HOST_KEYS, NOTICES],
    ['Keystone', { clouds: { main: { cloud: 'stale' } } }, { 'watch-announcements': { schedule: '@daily' } }],
  ])(
    'the connection check shows a fault of %s, but passes if no job in use needs it',
    async (name, fault, jobs) => {
      configure({ ...fault, jobs: { ...written.jobs, ...jobs } });

      expect(await site.nightshift('check-config', '--connect')).toMatchObject({
        exit: 0,
        out: expect.stringMatching(`skipped +${name} +does not work, but is not needed for [^]*Fix: `),
      });
    },
  );

  it('the connection check fails for SSH if the operator names a hypervisor', async () => {
    configure({ ...UNKNOWN_HOST_KEYS, jobs: NOTICES });

    expect((await site.nightshift('check-config', '--hypervisor', 'hv01')).exit).toBe(78);
  });

  it('every job works once its lines are uncommented and have the addresses of the site', async () => {
    const pakiti = await startPakiti();
    onTestFinished(() => pakiti.stop());
    pakiti.tag({ cve: 'CVE-2026-1234', tag: 'High' });
    pakiti.report({ host: 'web-1', at: new Date(), cves: ['CVE-2026-1234'] });
    for (const folder of ['new', 'cur']) mkdirSync(join(site.dir, 'releases', folder), { recursive: true });
    site.write('channel.yaml', readFileSync(join(EXAMPLES, 'ai-factory/channel.yaml'), 'utf8'));
    cpSync(join(EXAMPLES, 'ai-factory/keys'), join(site.dir, 'keys'), { recursive: true });
    const exploited = {
      dateReleased: new Date(),
      count: 1,
      vulnerabilities: [{ cveID: 'CVE-2026-1234', dueDate: '2026-12-01' }],
    };
    site.write('kev.json', JSON.stringify(exploited));
    const plainRelay = await startSmtp();
    onTestFinished(() => plainRelay.close());
    const uncommented = parse(
      text
        .replaceAll(/^( *)#(?=\w|  \w)/gm, '$1')
        .replace('https://pakiti.example.org/pakiti', pakiti.url)
        .replace(/(?<=kev: )".*"/, 'kev.json')
        .replace('relay.example.org', `127.0.0.1:${plainRelay.port}`)
        .replace('/var/mail/releases', 'releases')
        .replace(/^ +monitor: .*\n/m, ''),
    ) as typeof written;
    const ssh = { ...written.ssh, knownHosts: 'known_hosts', addresses: cloud.simulator.ssh.addresses };
    site.write('nightshift.yaml', JSON.stringify({ ...uncommented, ssh }));

    expect(await connect()).toMatchObject({
      failures: [],
      ok: expect.arrayContaining(['feed pakiti', 'KEV catalog', 'announcements list', 'mail relay']),
    });
    const results: Record<string, number | null> = {};
    for (const job of Object.keys(uncommented.jobs!)) {
      const { exit, out } = await site.nightshift('run', job);
      results[job] = exit;
      expect(out).not.toContain('vulnerabilities.kev');
    }
    expect(results).toEqual({
      'reboot-hypervisors': 0,
      'defragment-hypervisors': 0,
      'patch-compliance': 0,
      'watch-announcements': 0,
    });
  });

  it.each([
    ['compute', 'Nova'],
    ['placement', 'Placement'],
    ['network', 'Neutron'],
  ] as const)('explains which permissions are missing for %s', async (service, name) => {
    configure();
    cloud.simulator.faults.api.push({ service, answer: 403 });

    const { failures } = await connect().finally(() => cloud.simulator.faults.api.pop());

    expect(failures).toEqual([expect.stringMatching(`^${name}: .*403.*admin role`)]);
  });

  it.each([
    ['reboot-hypervisors', /^This is a dry run.*needs? a reboot/s],
    ['list-kernels', /^hv03\S* {2}6\.1\./m],
    ['restart-nova-compute', /^\d hypervisors succeeded\./m],
  ])('the configuration that nightshift init writes is sufficient to run the job %s', async (job, report) => {
    configure({
      dryRun: false,
      jobsDir: join(EXAMPLES, 'jobs'),
      jobs: { 'restart-nova-compute': { armed: true } },
    });

    expect(await site.nightshift('run', job, '--go')).toMatchObject({
      exit: 0,
      out: expect.stringMatching(report),
    });
  });
});

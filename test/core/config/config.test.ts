/** Loading the configuration: file lookup, defaults, secrets, and all errors reported together with their lines. */
import { generateKeyPairSync } from 'node:crypto';
import { chmod, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { z } from 'zod';
import { type Config, ConfigError, readConfig, secretsIn } from '../../../src/core/config/read-config.ts';
import { configSchema } from '../../../src/core/config/schema.ts';
import { Secret } from '../../../src/core/config/secret.ts';
import { ownJobs } from '../../../src/core/installation/jobs.ts';
import { upTo } from '../../support/property-runs.ts';

const jobs = {
  'reboot-hypervisors': {
    options: z.object({
      limit: z.int().positive().default(5),
      hosts: z.array(z.string()).optional(),
      names: z.union([z.array(z.string().min(1)), z.string()]).optional(),
      drain: z.object({ parallel: z.int().max(8) }).optional(),
      reason: z.string(),
    }),
  },
  'watch-announcements': { options: z.object({}) },
};

const TOKEN = `{ name: kim, may: read, sha256: "${'0'.repeat(64)}" }`;

/** Settings of a job that is not in the file. */
const UNSET = { armed: false, overlap: 'skip', catchUp: 'window', longWaitHours: 24, options: {} };

let cwd: string;
/** The folder of the configuration file, to which its paths are relative. */
let dir: string;

beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'nightshift-config-'));
  dir = join(cwd, 'config');
  await mkdir(dir);
});

afterEach(async () => {
  await rm(cwd, { recursive: true });
});

async function read(yaml: string, env: Record<string, string> = {}, more = {}): Promise<Config> {
  await writeFile(join(cwd, 'config/nightshift.yaml'), yaml);
  return readConfig({ env: { PATH: process.env.PATH, ...env }, cwd, jobs: { ...jobs, ...more } });
}

/** The errors reported for `yaml`, without headline and last line. */
async function faultsIn(yaml: string, env: Record<string, string> = {}): Promise<string[]> {
  const error: unknown = await read(yaml, env).catch((error: unknown) => error);
  expect(error).toBeInstanceOf(ConfigError);
  return (error as ConfigError).message
    .split('\n')
    .slice(1, -1)
    .map((line) => line.trim().replace(/ {2,}/, ' '));
}

/** Root may read every file, so it takes the rights of `nobody` for that time. */
async function asOrdinaryUser<T>(work: () => Promise<T>): Promise<T> {
  if (process.geteuid?.() !== 0) return work();
  process.seteuid?.(65_534);
  try {
    return await work();
  } finally {
    process.seteuid?.(0);
  }
}

async function file(name: string): Promise<string> {
  await writeFile(join(cwd, name), 'timezone: Europe/London');
  return join(cwd, name);
}

function password(reference: string): string {
  return `mail: { smtp: "smtps://relay", user: me, from: a@example.org, password: ${JSON.stringify(reference)} }`;
}

function passwordOf({ mail }: Config): Secret | undefined {
  return mail && 'login' in mail ? mail.login?.password : undefined;
}

describe('the configuration file', () => {
  it('allows the monitoring password to be sent over HTTP if `insecure` is set', async () => {
    const api = '{ url: "http://192.0.2.1:9093", user: admin, password: env:SECRET, insecure: true }';

    const { alertmanager } = await read(`alertmanager: ${api}`, { SECRET: 'kolla-password' });

    expect(alertmanager).toMatchObject({ url: 'http://192.0.2.1:9093', login: { user: 'admin' } });
  });

  it('prefers the configuration file that is given on the command line', async () => {
    await file('config/nightshift.yaml');
    const asked = await file('asked.yaml');

    const config = await readConfig({
      path: 'asked.yaml',
      env: { NIGHTSHIFT_CONFIG: 'other.yaml' },
      cwd,
      jobs,
    });

    expect(config).toMatchObject({ file: asked, timezone: 'Europe/London' });
  });

  it('prefers the file in NIGHTSHIFT_CONFIG to the default locations', async () => {
    await file('config/nightshift.yaml');
    const named = await file('named.yaml');

    const config = await readConfig({ env: { NIGHTSHIFT_CONFIG: named }, cwd, jobs });

    expect(config.file).toBe(named);
  });

  it('uses config/nightshift.yaml if it exists', async () => {
    const usual = await file('config/nightshift.yaml');

    expect((await readConfig({ env: {}, cwd, jobs })).file).toBe(usual);
  });

  it('allows only dry runs if there is no configuration file', async () => {
    const config = await readConfig({ env: {}, cwd, jobs });

    expect(config).toEqual({
      file: undefined,
      dryRun: true,
      timezone: 'UTC',
      windows: {},
      operators: { mail: [] },
      notifications: {},
      site: {},
      inventories: {},
      secrets: {},
      localCommands: { jobs: [] },
      redis: {},
      stateDir: join(cwd, 'var/nightshift'),
      http: { listen: { host: '127.0.0.1', port: 7460 }, insecure: false, tokens: [] },
      clouds: {},
      feeds: {},
      jobs: {
        'reboot-hypervisors': UNSET,
        'watch-announcements': UNSET,
      },
      mailboxes: {},
      webhooks: {},
      keep: { outputMiB: 16, runsDays: 90, logsDays: 90, mailsDays: 30, ledgerDays: 400 },
      engine: {
        leaseMs: 6000,
        renewMs: 1500,
        reconcileMs: 2000,
        drainMs: 60_000,
        hideMailMs: 120_000,
      },
    });
  });

  it.each(['', '# all is commented out\n', '---\n'])(
    'accepts an empty configuration file: %j',
    async (yaml) => {
      expect((await read(yaml)).dryRun).toBe(true);
    },
  );

  it('reports an error if the given configuration file does not exist', async () => {
    const reading = readConfig({ path: 'missing.yaml', env: {}, cwd, jobs });

    await expect(reading).rejects.toThrow(
      'missing.yaml\n  the file does not exist\n1 error; nothing was started.',
    );
  });
});

describe('custom jobs', () => {
  const siteJobs = async (folder: string) => {
    if (!folder.endsWith('good')) throw new Error(`${folder} does not exist`);
    return { 'restart-agents': { options: z.object({ batch: z.int().default(3) }) } };
  };
  const readSite = async (yaml: string) => {
    await writeFile(join(cwd, 'config/nightshift.yaml'), yaml);
    return readConfig({ env: {}, cwd, jobs, siteJobs });
  };

  it('custom jobs are configured in the same way as built-in jobs', async () => {
    const config = await readSite('jobsDir: good\njobs: { restart-agents: { armed: true } }');

    expect(config.jobsDir).toBe(join(dir, 'good'));
    expect(config.jobs['restart-agents']).toEqual({ ...UNSET, armed: true });
    expect(Object.keys(config.jobs)).toContain('reboot-hypervisors');
  });

  it('validates the configured options of custom jobs', async () => {
    await expect(
      readSite('jobsDir: good\njobs:\n  restart-agents: { options: { bach: 1 } }'),
    ).rejects.toThrow('line 3  jobs.restart-agents.options.bach: unknown option, did you mean `batch`?');
  });

  it('reports custom jobs that fail to load in the same list as the other configuration errors', async () => {
    const reading = readSite('dryRun: maybe\njobsDir: bad');

    await expect(reading).rejects.toThrow(`line 2  jobsDir: ${join(dir, 'bad')} does not exist`);
    await expect(reading).rejects.toThrow('2 errors; nothing was started.');
  });
});

describe('a valid configuration', () => {
  it('returns a complete configuration with typed values and absolute paths', async () => {
    await file('config/known_hosts');
    const config = await read(
      `
dryRun: false
timezone: Europe/London
windows: { nightly: { startBy: "04:00", open: 22:00, backBy: "05:00", days: [mon, thu], except: [2026-12-24..2027-01-02, 2027-04-02] } }
operators: { mail: [cloud-ops@example.org] }
redis: { url: "redis://127.0.0.1:6379/1" }
stateDir: state
http: { listen: "[::1]:80" }
clouds: { main: { cloud: prod } }
ssh: { user: ops, knownHosts: known_hosts, agent: env:SSH_AUTH_SOCK, addresses: { hv01: 192.0.2.1 } }
mail: { folder: mail }
jobs:
  reboot-hypervisors: { armed: { aggregates: [canary] }, schedule: "30 22 * * mon-thu", window: nightly, options: { limit: 12, reason: kernel } }
`,
      { SSH_AUTH_SOCK: '/run/agent' },
    );

    expect(config).toMatchObject({
      dryRun: false,
      windows: {
        nightly: {
          open: '22:00',
          days: ['mon', 'thu'],
          except: [
            { from: '2026-12-24', to: '2027-01-02' },
            { from: '2027-04-02', to: '2027-04-02' },
          ],
        },
      },
      stateDir: join(dir, 'state'),
      http: { listen: { host: '::1', port: 80 } },
      ssh: {
        user: 'ops',
        knownHosts: [join(dir, 'known_hosts')],
        agent: '/run/agent',
        port: 22,
        addresses: { hv01: '192.0.2.1' },
      },
      mail: { folder: join(dir, 'mail'), from: 'Nightshift <nightshift@localhost>' },
      jobs: {
        'reboot-hypervisors': {
          armed: { aggregates: ['canary'] },
          schedule: '30 22 * * mon-thu',
          window: 'nightly',
          options: { limit: 12 },
        },
      },
    });
    expect(config.redis.url?.reveal()).toBe('redis://127.0.0.1:6379/1');
  });

  it('uses REDIS_URL from the environment if the configuration has no Redis URL', async () => {
    const config = await read('dryRun: true', { REDIS_URL: 'redis://:hunter2@redis.example.org' });

    expect(config.redis.url?.reveal()).toBe('redis://:hunter2@redis.example.org');
  });

  it('allows a plain HTTP monitoring URL without credentials, and stores monitoring credentials as secrets', async () => {
    const config = await read(
      'prometheus: { url: "http://prom.example.org:9090/p" }\nalertmanager: { url: "https://am", user: ns, password: env:PW, ca: ca.pem }',
      { PW: 's3cret' },
    );

    expect(config.prometheus).toEqual({ url: 'http://prom.example.org:9090/p' });
    expect(config.alertmanager).toMatchObject({ login: { user: 'ns' }, ca: join(dir, 'ca.pem') });
    expect(secretsIn(config).map((secret) => secret.reveal())).toEqual(['s3cret']);
  });

  it('stores the credentials of a mailing list archive as secrets, and uses the bundled data files by default', async () => {
    await writeFile(join(dir, 'site.yaml'), '');
    const config = await read(
      'announcements: { sources: { all: { archive: env:ARCHIVE, token: env:PW }, drop: { folder: in } }, inventory: site.yaml }',
      { ARCHIVE: 'https://lists.example.org/t0ken', PW: 's3cret' },
    );

    expect(config.announcements).toMatchObject({
      sources: { drop: { folder: join(dir, 'in') } },
      bundles: { keep: 5, maxGiB: 50 },
      inventory: join(dir, 'site.yaml'),
      preReleases: false,
      remind: '2wd',
    });
    expect(config.announcements?.channel).toBeUndefined();
    expect(secretsIn(config).map((secret) => secret.reveal())).toEqual([
      'https://lists.example.org/t0ken',
      's3cret',
    ]);
  });

  it('reads the settings of each kind of feed, and stores their credentials as secrets', async () => {
    const config = await read(
      `
feeds:
  pakiti: { pakiti: { url: "https://pakiti.example.org/pakiti", cert: me.pem, key: env:KEY, staleAfter: 2d } }
  exporters: { prometheus: { url: "http://prom.example.org", targets: { job: vms }, labels: { host: name } } }
  scans: { drop: { url: env:LIST, listsClean: true } }
`,
      { KEY: 'k3y', LIST: 'https://scans.example.org/t0ken' },
    );

    expect(config.feeds).toMatchObject({
      pakiti: {
        pakiti: { certificate: { cert: join(dir, 'me.pem') }, packages: true, staleMs: 2 * 86_400_000 },
      },
      exporters: {
        prometheus: {
          labels: { serverId: 'instance_id', host: 'name', address: 'instance' },
          securityOrigins: { apt: ['*-security*'], yum: ['*'] },
        },
      },
      scans: { drop: { complete: true, listsClean: true, staleMs: 7 * 86_400_000 } },
    });
    expect(new Set(secretsIn(config).map((secret) => secret.reveal()))).toEqual(
      new Set(['k3y', 'https://scans.example.org/t0ken']),
    );
  });

  it('validates custom mail templates, and gives the line number of each error', async () => {
    await mkdir(join(dir, 'mail'));
    await writeFile(join(dir, 'mail/reboot-consent.txt.liquid'), 'Subject: x\n\n{{ servr }}\n');
    const faults = await read('mailTemplates: mail').then(
      () => 'none',
      (error: Error) => error.message,
    );

    expect(faults).toContain('mail/reboot-consent.txt.liquid');
    expect(faults).toContain('line 3');
    expect(faults).toContain('undefined variable: servr');
    await rm(join(dir, 'mail'), { recursive: true });
    await expect(read('mailTemplates: mail')).rejects.toThrow(
      'line 1  mailTemplates: the folder does not exist',
    );
  });

  it('stores webhook and heartbeat URLs as secrets, because they may contain a token', async () => {
    const config = await read(
      'operators: { webhook: env:HOOK, webhookSecret: env:SIGN }\nheartbeat: { file: beat, url: "http://[::1]:8080/ping/token" }',
      { HOOK: 'https://hooks.example.org/s3cret', SIGN: 'shared' },
    );

    expect(config.heartbeat).toMatchObject({ file: join(dir, 'beat'), everySeconds: 60 });
    expect(new Set(secretsIn(config).map((secret) => secret.reveal()))).toEqual(
      new Set(['https://hooks.example.org/s3cret', 'shared', 'http://[::1]:8080/ping/token']),
    );
  });

  it('uses the known_hosts files of OpenSSH by default', async () => {
    const config = await read('ssh: { user: ops, agent: /run/agent }', { HOME: '/home/ops' });

    expect(config.ssh?.knownHosts).toEqual(['/home/ops/.ssh/known_hosts', '/etc/ssh/ssh_known_hosts']);
  });

  it('understands other spellings that have only one meaning', async () => {
    const config = await read(`
operators: { mail: ops@example.org }
windows: { w: { open: 9:00, startBy: 10:00, backBy: 11:00, days: Monday, except: 3 Feb 2027 } }
jobs: { reboot-hypervisors: { armed: { aggregates: gpu }, schedule: 0 9 * * monday, options: { reason: test } } }`);

    expect(config).toMatchObject({
      operators: { mail: ['ops@example.org'] },
      windows: { w: { open: '09:00', days: ['mon'], except: [{ from: '2027-02-03', to: '2027-02-03' }] } },
      jobs: { 'reboot-hypervisors': { armed: { aggregates: ['gpu'] } } },
    });
  });

  it('supports YAML anchors, and reports an error in an alias at the line of the anchor', async () => {
    const yaml = 'windows:\n  a: &a\n    open: "22:00"\n    startBy: "04:00"\n    backBy: "5:60"\n  b: *a\n';

    expect(await faultsIn(yaml)).toEqual([
      'line 5 windows.a.backBy: "5:60" is not a valid time of day (00:00–23:59)',
      'line 5 windows.b.backBy: "5:60" is not a valid time of day (00:00–23:59)',
    ]);
  });
});

describe('configuration errors', () => {
  it('reports all configuration errors together, with their line numbers', async () => {
    const reading = read(`# night shift
dryRun: true
windows: { nightly: { open: "25:00", startBy: "04:00", backBy: "05:00" } }









jobs:
  reboot-hypervisors:
    options: { limt: 3 }
`);

    await expect(reading).rejects.toThrow(
      [
        'config/nightshift.yaml',
        '  line 3   windows.nightly.open: "25:00" is not a valid time of day (00:00–23:59)',
        '  line 15  jobs.reboot-hypervisors.options.limt: unknown option, did you mean `limit`?',
        '2 errors; nothing was started.',
      ].join('\n'),
    );
    await expect(reading).rejects.toMatchObject({
      retryable: false,
      faults: [
        { line: 3, path: ['windows', 'nightly', 'open'] },
        { line: 15, path: ['jobs', 'reboot-hypervisors', 'options', 'limt'] },
      ],
    });
  });

  it.each([
    ['a wrong value for a boolean', 'dryRun: yes', 'line 1 dryRun: "yes" must be true or false'],
    ['a key without a value', 'dryRun:', 'line 1 dryRun: has no value; add a value or remove the key'],
    [
      'an unknown key similar to a known one',
      'dryrun: true',
      'line 1 dryrun: unknown key, did you mean `dryRun`?',
    ],
    [
      'an unknown key unlike any other',
      'engine: { colour: 3 }',
      'line 1 engine.colour: unknown key; expected one of: concurrency, leaseMs, renewMs, reconcileMs, drainMs, hideMailMs',
    ],
    ['a list for a mapping', '- dryRun', 'must be a mapping (key: value)'],
    [
      'a misspelt time zone',
      'timezone: Europe/Londno',
      'line 1 timezone: "Europe/Londno" is not a known time zone, did you mean `Europe/London`?',
    ],
    [
      'an unknown time zone',
      'timezone: Middle-Earth',
      'line 1 timezone: "Middle-Earth" is not a known time zone; use a name such as Europe/London',
    ],
    [
      'a number instead of a string',
      'clouds: { main: { cloud: 7 } }',
      'line 1 clouds.main.cloud: 7 must be a string; put quotes around the value',
    ],
    ['a missing key', 'clouds:\n  main: {}', 'line 2 clouds.main.cloud: is missing'],
    ['an empty string', 'clouds: { main: { cloud: "" } }', 'line 1 clouds.main.cloud: is empty'],
    [
      'a string instead of a number',
      'engine: { concurrency: many }',
      'line 1 engine.concurrency: "many" is not a number',
    ],
    ['a fraction', 'engine: { concurrency: 1.5 }', 'line 1 engine.concurrency: 1.5 is not a whole number'],
    [
      'a number that is too small',
      'engine: { concurrency: 0 }',
      'line 1 engine.concurrency: 0 is too small: it must be at least 1',
    ],
    [
      'a missing inventory',
      'announcements: { inventory: /nowhere/inventory.yaml }',
      'line 1 announcements.inventory: /nowhere/inventory.yaml does not exist',
    ],
    [
      'a missing known_hosts file',
      'ssh: { user: a, agent: /run/agent, knownHosts: /nowhere/known_hosts }',
      'line 1 ssh.knownHosts: /nowhere/known_hosts does not exist',
    ],
    [
      'a number that is too large',
      'ssh: { user: a, agent: /run/agent, port: 65536 }',
      'line 1 ssh.port: 65536 is too large: it must be at most 65535',
    ],
    [
      'several values without the brackets of a list',
      'operators: { mail: a@example.org b@example.org }',
      'line 1 operators.mail: "a@example.org b@example.org" is not a list',
    ],
    [
      'an invalid item in a list',
      'operators:\n  mail:\n    - ops@example.org\n    - ops',
      'line 4 operators.mail[1]: "ops" is not a valid mail address',
    ],
    [
      'an unencrypted webhook',
      'operators: { webhook: "http://hooks.example.org/x" }',
      'line 1 operators.webhook: "http://hooks.example.org/x" is not encrypted; use https://, because http:// is allowed only for localhost',
    ],
    [
      'a webhook with a user',
      'operators: { webhook: "https://kim:pw@hooks.example.org/x" }',
      'line 1 operators.webhook: must not contain a user name; put a token in the path or query instead',
    ],
    [
      'a webhook that is not an HTTP URL',
      'operators: { webhook: "ftp://hooks.example.org" }',
      'line 1 operators.webhook: "ftp://hooks.example.org" is not a valid URL of the form https://…',
    ],
    [
      'a reference to an invalid URL, without showing it',
      'operators: { webhook: env:KEY }',
      'line 1 operators.webhook: must refer to a valid https://… URL without a user name',
    ],
    [
      'a signing secret without a webhook',
      'operators: { webhookSecret: env:KEY }',
      'line 1 operators.webhookSecret: requires webhook',
    ],
    [
      'a secret in plain text',
      'operators: { webhook: "https://hooks.example.org", webhookSecret: abc }',
      'line 1 operators.webhookSecret: a secret must not be written here; use env:NAME, file:/path or cmd:command',
    ],
    [
      'a heartbeat without a destination',
      'heartbeat: { everySeconds: 30 }',
      'line 1 heartbeat.file: is missing; set either `file` or `url`',
    ],
    [
      'a token for a Prometheus without encryption',
      'prometheus: { url: "http://prom.example.org", token: env:PATH }',
      'line 1 prometheus.url: http://prom.example.org is not encrypted, so credentials would be sent in plain text; use https, or set `insecure: true` if the network is trusted',
    ],
    [
      'a feed without a type',
      'feeds: { pakiti: {} }',
      'line 1 feeds.pakiti: has no type; set one of pakiti, prometheus or drop',
    ],
    [
      'a password for a Pakiti without encryption',
      'feeds: { p: { pakiti: { url: "http://p.example.org", user: me, password: env:PATH } } }',
      'line 1 feeds.p.pakiti.url: http://p.example.org is not encrypted, so credentials would be sent in plain text',
    ],
    [
      'a client certificate without its key',
      'feeds: { p: { pakiti: { url: "https://p.example.org", cert: me.pem } } }',
      'line 1 feeds.p.pakiti.cert: must be set together with key',
    ],
    [
      'an invalid Prometheus label',
      'feeds: { e: { prometheus: { url: "https://p.example.org", targets: { "a-b": x } } } }',
      'line 1 feeds.e.prometheus.targets.a-b: is not allowed as a key',
    ],
    [
      'a file feed with two locations',
      'feeds: { d: { drop: { file: a.csv, machineFiles: b } } }',
      'line 1 feeds.d.drop.machineFiles: cannot be combined with file; set only one of file, url or machineFiles',
    ],
    [
      'credentials for a local file',
      'feeds: { d: { drop: { file: a.csv, token: env:PATH } } }',
      'line 1 feeds.d.drop.token: requires url',
    ],
    [
      'an Alertmanager whose user has no password',
      'alertmanager: { url: "https://am.example.org", user: nightshift }',
      'line 1 alertmanager.user: must be set together with password',
    ],
    [
      'an Alertmanager with two kinds of credentials',
      'alertmanager: { url: "https://am.example.org", user: a, password: env:PATH, token: env:PATH }',
      'line 1 alertmanager.token: cannot be combined with user and password',
    ],
    [
      'an Alertmanager with a user in its URL',
      'alertmanager: { url: "https://kim@am.example.org" }',
      'line 1 alertmanager.url: must not contain a user name; set `user` and `password` instead',
    ],
    [
      'a renewal interval that is too long',
      'engine: { renewMs: 4000 }',
      'line 1 engine.renewMs: 4000 must be at most half of leaseMs (6000), so that a lease survives one failed renewal',
    ],
    [
      'mails that become visible again while they are being sent',
      'engine: { hideMailMs: 60000 }',
      'line 1 engine.hideMailMs: 60000 is too small: it must be at least 110000',
    ],
    [
      'a schedule history that expires too soon to detect missed schedules',
      'keep: { ledgerDays: 7 }',
      'line 1 keep.ledgerDays: 7 is too small: it must be at least 32',
    ],
    ...(
      [
        ['agent: /run/agent', 'agent', 'IdentityAgent'],
        ['jump: bastion', 'jump', 'ProxyJump'],
        ['knownHosts: /dev/null', 'knownHosts', 'UserKnownHostsFile'],
      ] as const
    ).map(([setting, key, instead]) => [
      `OpenSSH with ssh.${key}`,
      `ssh: { user: a, config: /dev/null, ${setting} }`,
      `line 1 ssh.${key}: cannot be combined with \`config\`; set ${instead} in that file instead`,
    ]),
    ['SSH without a key', 'ssh: { user: a }', 'line 1 ssh.key: is missing; set either `key` or `agent`'],
    [
      'a passphrase without a key',
      'ssh: { user: a, agent: /run/agent, passphrase: "cmd:echo x" }',
      'line 1 ssh.passphrase: requires key',
    ],
    [
      'a secret without a value',
      'ssh: { user: a, agent: /run/agent, key: }',
      'line 1 ssh.key: has no value; add a value or remove the key',
    ],
    [
      'a number instead of a path or reference',
      'ssh: { user: a, agent: 7 }',
      'line 1 ssh.agent: 7 must be a string; put quotes around the value',
    ],
    [
      'an address without port',
      'http: { listen: localhost }',
      'line 1 http.listen: "localhost" is not a valid address:port (127.0.0.1:7460)',
    ],
    [
      'an impossible port',
      'http: { listen: "localhost:77777" }',
      'line 1 http.listen: "localhost:77777" is not a valid address:port (127.0.0.1:7460)',
    ],
    [
      'an unknown permission',
      `http: { tokens: [{ name: kim, may: raed, sha256: "${'0'.repeat(64)}" }] }`,
      'line 1 http.tokens[0].may: "raed" is not one of read, operate, { operate: [job, …] }, did you mean `read`?',
    ],
    [
      'a token from examples',
      'http: { tokens: [{ name: kim, may: operate, sha256: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 }] }',
      'line 1 http.tokens[0].sha256: is the digest of "test", which is easy to guess; create a secure token with `nightshift token NAME`',
    ],
    [
      'the digest of an unset variable',
      'http: { tokens: [{ name: kim, may: read, sha256: e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855 }] }',
      'line 1 http.tokens[0].sha256: is the digest of an empty string, which is easy to guess; create a secure token with `nightshift token NAME`',
    ],
    [
      'two tokens with the same name',
      `http: { tokens: [${TOKEN}, ${TOKEN}] }`,
      'line 1 http.tokens[1].name: another token is already named kim',
    ],
    [
      'a public address without TLS',
      'http: { listen: "0.0.0.0:7460" }',
      'line 1 http.listen: 0.0.0.0 is reachable from other machines, so connections must be encrypted: set `tls: { cert, key }`, or `insecure: true` if a reverse proxy terminates TLS',
    ],
    [
      'a host name that resembles a loopback address',
      'http: { listen: "127.example.org:7460" }',
      'line 1 http.listen: 127.example.org is reachable from other machines, so connections must be encrypted: set `tls: { cert, key }`, or `insecure: true` if a reverse proxy terminates TLS',
    ],
    [
      'a TLS key in plain text',
      'http: { tls: { cert: cert.pem, key: -----BEGIN } }',
      'line 1 http.tls.key: a secret must not be written here; use env:NAME, file:/path or cmd:command',
    ],
    [
      'TLS together with `insecure`',
      'http: { tls: { cert: cert.pem, key: env:KEY }, insecure: true }',
      'line 1 http.insecure: cannot be combined with tls',
    ],
  ])('reports a configuration error for %s', async (_, yaml, fault) => {
    expect(await faultsIn(yaml, { KEY: 'x' })).toEqual([fault]);
  });

  it.each([
    ['a number', 'open: 2200', 'line 1 windows.w.open: "2200" is not a valid time of day (00:00–23:59)'],
    [
      'a weekday',
      'days: [mon, tus]',
      'line 1 windows.w.days[1]: "tus" is not one of sun, mon, tue, wed, thu, fri, sat, did you mean `tue`?',
    ],
    ['an empty list of days', 'days: []', 'line 1 windows.w.days: is empty'],
    [
      'a date',
      'except: [2026-02-30]',
      'line 1 windows.w.except[0]: "2026-02-30" is not a valid day or range of days (2026-12-24 or 2026-12-24..2027-01-02)',
    ],
    [
      'an incomplete range',
      'except: [2026-12-24..]',
      'line 1 windows.w.except[0]: "2026-12-24.." is not a valid day or range of days (2026-12-24 or 2026-12-24..2027-01-02)',
    ],
    [
      'a reversed range',
      'except: [2027-01-02..2026-12-24]',
      'line 1 windows.w.except[0]: "2027-01-02..2026-12-24" ends before it begins',
    ],
    [
      'times in the wrong order',
      'startBy: "06:00"',
      'line 1 windows.w: startBy (06:00) is not between open (22:00) and backBy (05:00)',
    ],
  ])('reports an error in a maintenance window for %s', async (_, wrong, fault) => {
    const keys = { open: '"22:00"', startBy: '"04:00"', backBy: '"05:00"' };
    const right = Object.entries(keys).filter(([key]) => !wrong.startsWith(key));

    const faults = await faultsIn(
      `windows: { w: { ${[...right.map((pair) => pair.join(': ')), wrong].join(', ')} } }`,
    );

    expect(faults).toEqual([fault]);
  });

  it.each([
    [
      'an unknown job',
      'reboot-hypervisor: {}',
      'line 2 jobs.reboot-hypervisor: unknown job, did you mean `reboot-hypervisors`?',
    ],
    [
      'an unknown window',
      'watch-announcements: { window: nighly }',
      'line 2 jobs.watch-announcements.window: unknown window, did you mean `nightly`?',
    ],
    [
      'a schedule',
      'watch-announcements: { schedule: "0 25 * * *" }',
      'line 2 jobs.watch-announcements.schedule: "25" is not a valid hour (0–23)',
    ],
    [
      'an invalid value of `armed`',
      'watch-announcements: { armed: canary }',
      'line 2 jobs.watch-announcements.armed: "canary" is not one of true, false, { aggregates: [name, …] }, { projects: [name, …] }',
    ],
    [
      'an invalid item in `armed`',
      'watch-announcements: { armed: { aggregates: [canary, 5] } }',
      'line 2 jobs.watch-announcements.armed.aggregates[1]: 5 must be a string; put quotes around the value',
    ],
    [
      'an option of a job without options',
      'watch-announcements: { options: { a: 1 } }',
      'line 2 jobs.watch-announcements.options.a: unknown option; none are defined',
    ],
    [
      'an option of the wrong type',
      'reboot-hypervisors: { options: { limit: twelve } }',
      'line 2 jobs.reboot-hypervisors.options.limit: "twelve" is not a number',
    ],
    [
      'an option out of bounds',
      'reboot-hypervisors: { options: { limit: 0 } }',
      'line 2 jobs.reboot-hypervisors.options.limit: 0 is too small: it must be more than 0',
    ],
    [
      'an invalid part of an option',
      'reboot-hypervisors: { options: { drain: { parallel: 9 } } }',
      'line 2 jobs.reboot-hypervisors.options.drain.parallel: 9 is too large: it must be at most 8',
    ],
    [
      'an invalid item in an option',
      'reboot-hypervisors: { options: { hosts: [hv01, [hv02]] } }',
      'line 2 jobs.reboot-hypervisors.options.hosts[1]: a list is not a string',
    ],
    [
      'an option that matches neither of its two forms',
      'reboot-hypervisors: { options: { names: 5 } }',
      'line 2 jobs.reboot-hypervisors.options.names: 5 is not a list or a string',
    ],
    [
      'an invalid item in an option with two forms',
      'reboot-hypervisors: { options: { names: [hv01, [hv02]] } }',
      'line 2 jobs.reboot-hypervisors.options.names[1]: a list is not a string',
    ],
    [
      'an option named like an inherited property',
      'reboot-hypervisors: { options: { constructor: 1 } }',
      'line 2 jobs.reboot-hypervisors.options.constructor: unknown option; expected one of: limit, hosts, names, drain, reason',
    ],
  ])('reports an error in the settings of a job for %s', async (_, job, fault) => {
    const window = 'windows: { nightly: { open: "22:00", startBy: "04:00", backBy: "05:00" } }';

    expect(await faultsIn(`jobs:\n  ${job}\n${window}`)).toEqual([fault]);
  });

  it.each([
    [
      'a missing type',
      'list: {}',
      'announcements.sources.list: has no type; set one of mailbox, maildir, mbox, folder, archive or feed',
    ],
    [
      'two types',
      'list: { maildir: x, mbox: y }',
      'announcements.sources.list.mbox: cannot be combined with maildir; set only one of mailbox, maildir, mbox, folder, archive or feed',
    ],
    [
      'an unknown mailbox',
      'list: { mailbox: announcement }',
      'announcements.sources.list.mailbox: unknown mailbox, did you mean `announcements`?',
    ],
    [
      'an unencrypted archive',
      'list: { archive: "http://lists.example.org/all.mbox" }',
      'announcements.sources.list.archive: "http://lists.example.org/all.mbox" is not encrypted; use https://, because http:// is allowed only for localhost',
    ],
    [
      'credentials for a source that needs none',
      'list: { folder: x, ca: ca.pem }',
      'announcements.sources.list.ca: can only be used with an `archive` or `feed` source',
    ],
    [
      'a delivery to a relative path',
      'list: { folder: x } }, bundles: { deliver: { host: b, dir: "../x" }',
      'announcements.bundles.deliver.dir: "../x" must be an absolute path such as /srv/bundles. It may contain letters, digits, spaces, dots, underscores and hyphens, but no ".."',
    ],
  ])('reports an error in an announcement source for %s', async (_, sources, fault) => {
    const mailboxes = 'mailboxes: { announcements: { imap: "imaps://imap", user: u, password: env:PW } }';

    const faults = await faultsIn(`announcements: { sources: { ${sources} } }\n${mailboxes}`, { PW: 'x' });

    expect(faults).toEqual([`line 1 ${fault}`]);
  });

  it('configuration errors are readable and have line numbers, whatever the file contains', async () => {
    const keys = Object.keys((await configSchema({ env: {}, cwd, jobs, windows: [] })).shape);
    const names = fc.constantFrom(
      'nightly',
      'reboot-hypervisors',
      'mail',
      'smtp',
      'key',
      'url',
      'options',
      'armed',
      'listen',
      'tokens',
    );
    const values = fc.letrec((tie) => ({
      value: fc.oneof(
        { maxDepth: 4 },
        fc.constantFrom(null, true, 7, -1.5, '', 'x', '22:00'),
        fc.array(tie('value')),
        fc.dictionary(names, tie('value')),
      ),
    })).value;

    await fc.assert(
      fc.property(fc.dictionary(fc.constantFrom(...keys), values), async (content) => {
        const error: unknown = await read(JSON.stringify(content)).catch((error: unknown) => error);

        if (!(error instanceof Error)) return;
        expect(error).toBeInstanceOf(ConfigError);
        expect(error.message).not.toMatch(/invalid|undefined|\[object|expected(?! one of: )/i);
        for (const { line, message } of (error as ConfigError).faults)
          expect([line, message]).toEqual([1, expect.stringMatching(/./)]);
      }),
      { numRuns: upTo(100) },
    );
  });

  it('reports all invalid job options at once, but allows missing options because they can be given when a run starts', async () => {
    const options = '{ limit: 0, limt: 3, colour: red }';

    expect(await faultsIn(`jobs:\n  reboot-hypervisors:\n    options: ${options}`)).toEqual([
      'line 3 jobs.reboot-hypervisors.options.limit: 0 is too small: it must be more than 0',
      'line 3 jobs.reboot-hypervisors.options.limt: unknown option, did you mean `limit`?',
      'line 3 jobs.reboot-hypervisors.options.colour: unknown option; expected one of: limit, hosts, names, drain, reason',
    ]);
  });

  it('reports job options that contradict each other', async () => {
    const options = z
      .object({ from: z.int(), to: z.int() })
      .refine(({ from, to }) => from <= to, 'from is after to');
    await writeFile(join(cwd, 'config/nightshift.yaml'), 'jobs: { span: { options: { from: 2, to: 1 } } }');

    const reading = readConfig({ env: {}, cwd, jobs: { span: { options } } });

    await expect(reading).rejects.toThrow('line 1  jobs.span.options: from is after to');
  });

  it.each([
    [
      'a duplicate key',
      'dryRun: true\ntimezone: UTC\ndryRun: false',
      ['line 3 the key `dryRun` is repeated here'],
    ],
    [
      'a duplicate key with another error',
      'dryRun: maybe\ntimezone: UTC\ntimezone: UTC',
      ['line 1 dryRun: "maybe" must be true or false', 'line 3 the key `timezone` is repeated here'],
    ],
    [
      'a tab',
      'windows:\n\tnightly: {}',
      ['line 2 this line is indented with a tab; YAML allows only spaces'],
    ],
    [
      'an open bracket',
      'windows: {\ndryRun: true\n',
      ['line 2 the indentation is wrong, or a bracket before it is not closed'],
    ],
    ['an open quote', 'timezone: "UTC\n', ['line 2 a quote or bracket that was opened is not closed']],
    [
      'two keys on a line',
      'mail: from: me',
      [
        'line 1 there are two keys in one entry; check the indentation and colons, and put quotes around a value that contains ": "',
      ],
    ],
    [
      'a key without a colon',
      'dryRun: true\ntimezone\nmail: {}',
      ['line 2 a key has no colon; check the indentation and colons'],
    ],
    [
      'a second document',
      'dryRun: true\n---\ndryRun: false',
      ['line 2 a second document begins here (---); the file may contain only one'],
    ],
    [
      'an alias without an anchor',
      'timezone: *zone',
      ['Unresolved alias (the anchor must be set before the alias): zone'],
    ],
  ])('reports a YAML syntax error for %s', async (_, yaml, faults) => {
    expect(await faultsIn(yaml)).toEqual(faults);
  });

  it.each([
    [
      'neither sent nor stored',
      '{ from: ops@example.org }',
      'line 1 mail.smtp: is missing; set `smtp` to send mails, or `folder` to save them instead',
    ],
    [
      'both sent and stored',
      '{ from: a@example.org, smtp: "smtp://relay", folder: var }',
      'line 1 mail.folder: cannot be combined with smtp, because mails are either saved or sent',
    ],
    ['configured without a sender', '{ smtp: "smtp://relay" }', 'line 1 mail.from: is missing'],
    [
      'configured with an invalid sender',
      '{ smtp: "smtp://relay", from: "Cloud <cloud>" }',
      'line 1 mail.from: "Cloud <cloud>" is not a valid sender (Name <name@example.org>)',
    ],
    [
      'sent with another protocol',
      '{ smtp: "http://relay", from: a@example.org }',
      'line 1 mail.smtp: "http://relay" is not a valid URL of the form smtp://… or smtps://…',
    ],
    [
      'sent without a password',
      '{ smtp: "smtp://relay", from: a@example.org, user: me }',
      'line 1 mail.user: must be set together with password',
    ],
    [
      'sent at an implausible rate',
      '{ smtp: "smtp://relay", from: a@example.org, maxPerMinute: 0, connections: 100 }',
      'line 1 mail.maxPerMinute: ',
      'line 1 mail.connections: ',
    ],
    [
      'configured with an invalid bounce address and List-Id',
      '{ smtp: "smtp://relay", from: a@example.org, bounces: { address: bounces }, listId: "a b" }',
      'line 1 mail.bounces.address: "bounces" is not a valid mail address',
      'line 1 mail.listId: "a b" is not a valid List-Id (Cloud patching <patching.example.org>)',
    ],
    [
      'signed with an invalid key',
      '{ smtp: "smtp://relay", from: a@example.org, dkim: { domain: "a b", selector: s, key: env:KEY } }',
      'line 1 mail.dkim.domain: "a b" is not a valid domain name (example.org)',
      'line 1 mail.dkim.key: does not refer to a private key in PEM format',
    ],
  ])('reports an error if mail is %s', async (_, mail, ...faults) => {
    expect(await faultsIn(`mail: ${mail}`, { KEY: 'x' })).toEqual(
      faults.map((fault) => expect.stringContaining(fault) as string),
    );
  });

  it('reads the mail settings for sending, signing and replies', async () => {
    const key = generateKeyPairSync('rsa', { modulusLength: 1024 }).privateKey;
    const pem = key.export({ type: 'pkcs8', format: 'pem' });
    const { mail } = await read(
      `mail:
  smtp: smtps://relay
  from: Cloud patching <patching@example.org>
  ca: ca.pem
  maxPerMinute: 60
  connections: 4
  bounces: { address: patchd@example.org }
  dkim: { domain: example.org, selector: night, key: env:KEY }
  listId: "Cloud patching <patching.example.org>"`,
      { KEY: pem },
    );

    expect(mail).toEqual({
      smtp: 'smtps://relay',
      from: 'Cloud patching <patching@example.org>',
      ca: join(dir, 'ca.pem'),
      maxPerMinute: 60,
      connections: 4,
      bounces: { address: 'patchd@example.org', verp: true },
      dkim: { domain: 'example.org', selector: 'night', key: expect.any(Secret) as Secret },
      listId: 'Cloud patching <patching.example.org>',
    });
  });

  it.each([
    [
      'is not IMAP',
      '{ imap: "https://imap", user: me, password: env:KEY }',
      'imap: "https://imap" is not a valid URL of the form imap://… or imaps://…',
    ],
    [
      'has a user in its URL',
      '{ imap: "imaps://me@imap", user: me, password: env:KEY }',
      'imap: must not contain a user name; set `user` and `password` instead',
    ],
    [
      'has a password in plain text',
      '{ imap: "imaps://imap", user: me, password: hunter2 }',
      'password: a secret must not be written here; use env:NAME, file:/path or cmd:command',
    ],
  ])('reports an error for a mailbox that %s', async (_, mailbox, fault) => {
    expect(await faultsIn(`mailboxes: { bounces: ${mailbox} }`, { KEY: 'x' })).toEqual([
      `line 1 mailboxes.bounces.${fault}`,
    ]);
  });
});

describe('a secret', () => {
  it.each([
    ['the environment', 'env:SMTP_PASSWORD'],
    ['a file, without the trailing newline', 'file:smtp'],
    ['the output of a command, without the trailing newline', 'cmd:cat smtp'],
  ])('reads a secret from %s', async (_, reference) => {
    await writeFile(join(dir, 'smtp'), 'hunter 2\n');

    const config = await read(password(reference), { SMTP_PASSWORD: 'hunter 2' });

    expect(passwordOf(config)?.reveal()).toBe('hunter 2');
  });

  it('never prints a secret', async () => {
    const config = await read(password('env:SMTP_PASSWORD'), { SMTP_PASSWORD: 'hunter2' });
    const secret = passwordOf(config);

    expect(`${String(secret)} ${inspect(config, { depth: 9 })} ${JSON.stringify(config)}`).not.toContain(
      'hunter2',
    );
    expect(JSON.stringify(secret)).toBe('"[secret]"');
  });

  it('finds secrets anywhere in the configuration', async () => {
    const config = await read(`${password('env:A')}\nssh: { user: u, key: env:B }`, {
      A: 'a',
      B: 'b',
      REDIS_URL: 'redis://c',
    });

    expect(
      secretsIn(config)
        .map((secret) => secret.reveal())
        .toSorted(),
    ).toEqual(['a', 'b', 'redis://c']);
  });

  it.each([
    ['a variable that is not set', 'env:SMTP_PASSWORD', 'the environment variable SMTP_PASSWORD is not set'],
    ['a missing file', 'file:/nowhere/smtp', '/nowhere/smtp does not exist'],
    ['a directory', 'file:/', '/ is a directory'],
    ['an empty file', 'file:empty', 'file:empty is empty'],
    [
      'a missing command',
      'cmd:no-such-command now',
      '`no-such-command now` cannot be run: no-such-command does not exist',
    ],
    ['a command that fails', 'cmd:cat nowhere', '`cat nowhere` failed with exit code 1'],
  ])('reports an error for a secret that cannot be read: %s', async (_, reference, fault) => {
    await writeFile(join(dir, 'empty'), '\n');

    expect(await faultsIn(password(reference))).toEqual([`line 1 mail.password: ${fault}`]);
  });

  it('reports an error for a secret in an unreadable file', async () => {
    await writeFile(join(dir, 'smtp'), 'hunter2');
    // This also loads the code, which the other user may be unable to read.
    await read(password('file:smtp'));
    await Promise.all([
      chmod(cwd, 0o755),
      chmod(join(dir, 'nightshift.yaml'), 0o666),
      chmod(join(dir, 'smtp'), 0),
    ]);

    expect(await asOrdinaryUser(() => faultsIn(password('file:smtp')))).toEqual([
      `line 1 mail.password: ${join(dir, 'smtp')} is not readable by this user`,
    ]);
  });

  it.each([
    [
      'a password',
      password('hunter2'),
      'line 1 mail.password: a secret must not be written here; use env:NAME, file:/path or cmd:command',
    ],
    [
      'a password of digits',
      'ssh: { user: u, key: 4711471147 }',
      'line 1 ssh.key: a secret must not be written here; use env:NAME, file:/path or cmd:command',
    ],
    [
      'a Redis URL with a password',
      'redis: { url: "redis://:hunter2@redis" }',
      'line 1 redis.url: contains a password, which must not be written in this file',
    ],
    [
      'a relay with a password',
      'mail: { smtp: "smtps://me:hunter2@relay", from: a@example.org }',
      'line 1 mail.smtp: contains a password, which must not be written in this file',
    ],
    [
      'a wrong URL with a password',
      'redis: { url: "http://me:hunter2@redis" }',
      'line 1 redis.url: "http://[secret]@redis" is not a valid URL of the form redis://… or rediss://…',
    ],
    [
      'a secret in place of its parent mapping',
      'mail: hunter2',
      'line 1 mail: must be a mapping (key: value)',
    ],
  ])(
    'rejects a secret that is written directly in the configuration file, and does not print the secret: %s',
    async (_, yaml, fault) => {
      const faults = await faultsIn(yaml);

      expect(faults).toEqual([fault]);
      expect(faults.join()).not.toMatch(/hunter2|4711/);
    },
  );
});

describe('the HTTP address', () => {
  it.each(['127.0.0.1:7460', '127.8.8.8:80', '"[::1]:7460"', 'localhost:7460'])(
    'does not require TLS when listening on %s',
    async (listen) => {
      expect((await read(`http: { listen: ${listen} }`)).http.tls).toBeUndefined();
    },
  );

  it.each(['insecure: true', 'tls: { cert: cert.pem, key: env:KEY }'])(
    'allows listening on a public address with %s',
    async (way) => {
      expect((await read(`http: { listen: "[::]:443", ${way} }`, { KEY: 'x' })).http.listen.port).toBe(443);
    },
  );
});

describe('config/nightshift.example.yaml', () => {
  const example = new URL('../../../config/nightshift.example.yaml', import.meta.url);

  const withOptionalParts = async () => (await readFile(example, 'utf8')).replaceAll(/^#(?=\w| {2})/gm, '');

  it('the example configuration is valid with all optional parts enabled, and allows no changes', async () => {
    await writeFile(join(dir, 'secret'), 'hunter2');
    const yaml = (await withOptionalParts())
      .replace(/^mailTemplates: .*/m, '')
      .replaceAll(/file:\S+/g, 'file:secret')
      .replace('/etc/nightshift/hosts.yaml', 'secret')
      .replaceAll(/renew-certificates|apply-baseline/g, 'audit-cloud')
      .replaceAll(/(knownHosts|channel|matrix|inventory): \S+/g, '$1: secret');

    const config = await read(
      yaml,
      {
        REDIS_URL: 'redis://redis',
        NIGHTSHIFT_SSH_PASSPHRASE: 'x',
        SMTP_USER: 'x',
        PROMETHEUS_TOKEN: 'x',
        ARCHIVE_TOKEN: 'x',
      },
      Object.fromEntries([...(await ownJobs())].map(([name, { job }]) => [name, job])),
    );

    expect(config.dryRun).toBe(true);
    expect(Object.values(config.jobs).map((job) => job.armed)).not.toContain(true);
  });

  it('the example configuration contains every key, with mutually exclusive keys commented out', async () => {
    const site = { env: {}, cwd, jobs, windows: [] };
    const schema = z.toJSONSchema(await configSchema(site), { io: 'input', unrepresentable: 'any' });
    const text = await withOptionalParts();
    const shown = keysIn(parse(text.replaceAll(/^( *)#((?: {2})*\w+:)/gm, '$1$2')));

    const wanted = keysOf(schema).filter((key) => !key.startsWith('jobs.watch-announcements'));

    expect(wanted).toContain('http.tokens.*.sha256');
    expect(wanted.filter((key) => !shown.some((other) => matches(key, other)))).toEqual([]);
  });
});

interface JsonSchema {
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly additionalProperties?: JsonSchema | boolean;
  readonly items?: JsonSchema;
}

/** Paths of all keys in a schema; `*` matches any name or index. */
function keysOf(schema: unknown, path: readonly string[] = []): string[] {
  const { properties = {}, additionalProperties, items } = schema as JsonSchema;
  const inner = typeof additionalProperties === 'object' ? additionalProperties : items;
  return [
    ...(path.length === 0 ? [] : [path.join('.')]),
    ...Object.entries(properties).flatMap(([key, value]) => keysOf(value, [...path, key])),
    ...(inner ? keysOf(inner, [...path, '*']) : []),
  ];
}

function keysIn(value: unknown, path: readonly string[] = []): string[] {
  const entries = typeof value === 'object' && value !== null ? Object.entries(value) : [];
  return [path.join('\0'), ...entries.flatMap(([key, inner]) => keysIn(inner, [...path, key]))];
}

function matches(pattern: string, key: string): boolean {
  const [wanted, given] = [pattern.split('.'), key.split('\0')];
  return wanted.length === given.length && wanted.every((part, i) => part === '*' || part === given[i]);
}

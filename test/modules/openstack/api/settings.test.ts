/** Sources of settings, and errors that list all faults at once. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { OpenStackError } from '../../../../src/modules/openstack/api/error.ts';
import { readOpenStackSettings } from '../../../../src/modules/openstack/api/settings/settings.ts';
import { pem } from './samples.ts';

let cwd: string;
beforeEach(() => {
  cwd = mkdtempSync(join(tmpdir(), 'settings-'));
});
afterEach(() => rmSync(cwd, { recursive: true }));

const home = () => join(cwd, 'home');

function file(path: string, text: string): string {
  const whole = join(cwd, path);
  mkdirSync(join(whole, '..'), { recursive: true });
  writeFileSync(whole, text);
  return whole;
}

function read(cloud?: string, env: Record<string, string> = {}) {
  return readOpenStackSettings({ cwd, home: home(), env, ...(cloud !== undefined && { cloud }) });
}

function faultsOf(cloud?: string, env: Record<string, string> = {}): string {
  try {
    read(cloud, env);
  } catch (error) {
    if (error instanceof OpenStackError) return error.message;
    throw error;
  }
  throw new Error('there were no faults');
}

const prod = `
clouds:
  prod:
    auth:
      auth_url: https://keystone.example/identity/
      username: nightshift
      user_domain_name: Default
      project_name: admin
      project_domain_id: default
      password: 0012
    region_name: north
    interface: internal
    compute_endpoint_override: https://nova.example/v2.1/
`;

describe('clouds.yaml', () => {
  it('reads a cloud from clouds.yaml by name', () => {
    const path = file('clouds.yaml', prod);

    expect(read('prod')).toEqual({
      name: `cloud prod (${path})`,
      authUrl: 'https://keystone.example/identity/v3',
      credential: {
        kind: 'password',
        user: { name: 'nightshift', domain: { name: 'Default' } },
        password: '0012',
        project: { name: 'admin', domain: { id: 'default' } },
      },
      region: 'north',
      interface: 'internal',
      endpoints: { compute: 'https://nova.example/v2.1' },
    });
  });

  it('lets clouds.yaml override the Neutron endpoint or turn Neutron off', () => {
    file(
      'clouds.yaml',
      `${prod}    network_endpoint_override: https://neutron.example/\n    has_network: false\n`,
    );

    expect(read('prod')).toMatchObject({
      endpoints: { network: 'https://neutron.example' },
      hasNetwork: false,
    });
  });

  it('looks for clouds.yaml in OS_CLIENT_CONFIG_FILE, then the working directory, then the home directory', () => {
    file('home/.config/openstack/clouds.yaml', prod.replace('nightshift', 'home'));
    expect(read('prod').credential).toMatchObject({ user: { name: 'home' } });

    file('clouds.yaml', prod.replace('nightshift', 'here'));
    expect(read('prod').credential).toMatchObject({ user: { name: 'here' } });

    const env = { OS_CLIENT_CONFIG_FILE: file('elsewhere/my.yaml', prod.replace('nightshift', 'named')) };
    expect(read('prod', env).credential).toMatchObject({ user: { name: 'named' } });
  });

  it('prefers region_name over `regions` and over the environment', () => {
    file('clouds.yaml', `${prod}    regions: [south, north]\n`);

    expect(read('prod', { OS_REGION_NAME: 'south' }).region).toBe('north');
  });

  it('prefers the project inside the `auth` section of clouds.yaml to a project outside it', () => {
    file('clouds.yaml', `${prod}    project_name: other\n`);

    expect(read('prod').credential).toMatchObject({ project: { name: 'admin' } });
  });

  it('lists the keys in clouds.yaml that have no effect', () => {
    file('clouds.yaml', `${prod}    api_timeout: 5\n    regoin: south\n    identity_api_version: 3\n`);

    expect(read('prod').unused).toEqual(['api_timeout', 'regoin']);
  });

  it('merges secrets from secure.yaml into clouds.yaml', () => {
    file('clouds.yaml', prod.replace('password: 0012', ''));
    file('secure.yaml', 'clouds: { prod: { auth: { password: from-secure } } }');

    expect(read('prod').credential).toMatchObject({ user: { name: 'nightshift' }, password: 'from-secure' });
  });

  it('selects the only cloud in clouds.yaml, or the cloud named in OS_CLOUD', () => {
    file('clouds.yaml', prod);

    expect(read().authUrl).toBe('https://keystone.example/identity/v3');
    expect(read(undefined, { OS_CLOUD: 'prod' }).region).toBe('north');
  });

  it.each([
    ['by id', 'application_credential_id: c0ffee', { id: 'c0ffee' }],
    [
      'by name and user',
      'application_credential_name: night, username: kim, user_domain_name: Staff',
      { name: 'night', user: { name: 'kim', domain: { name: 'Staff' } } },
    ],
  ])('reads an application credential that is given %s', (_, keys, credential) => {
    const auth = `{ auth_url: "https://k.example/v3", application_credential_secret: s, ${keys} }`;
    file('clouds.yaml', `clouds: { prod: { auth_type: v3applicationcredential, auth: ${auth} } }`);

    expect(read('prod').credential).toEqual({ kind: 'application credential', credential, secret: 's' });
  });

  it('reads the CA file from clouds.yaml, and expands `~` in its path', () => {
    const ca = pem('ca');
    file('home/ca.pem', ca);
    file('clouds.yaml', `${prod}    cacert: ~/ca.pem\n`);

    expect(read('prod').ca).toBe(ca);
  });
});

it('reads a clouds.yaml that was copied from a web page, with no-break spaces', () => {
  file('clouds.yaml', prod);
  const clean = read('prod');
  file('clouds.yaml', prod.replaceAll(' ', '\u00A0'));

  expect(read('prod')).toEqual(clean);
});

describe('OS_* environment variables', () => {
  const env = {
    OS_AUTH_URL: 'http://127.0.0.1:5000/v3',
    OS_USERNAME: 'admin',
    OS_PASSWORD: 'p',
    OS_PROJECT_NAME: 'admin',
    OS_USER_DOMAIN_ID: 'default',
    OS_PROJECT_DOMAIN_ID: 'default',
    OS_ENDPOINT_TYPE: 'internalURL',
  };

  it('reads the cloud from OS_* variables if no cloud is selected', () => {
    expect(read(undefined, env)).toMatchObject({
      authUrl: 'http://127.0.0.1:5000/v3',
      interface: 'internal',
    });
  });

  it('reads the variables of an openrc file that was saved on Windows', () => {
    const withCr = Object.fromEntries(Object.entries(env).map(([name, value]) => [name, `${value}\r`]));

    expect(read(undefined, withCr)).toEqual(read(undefined, env));
  });

  it('ignores OS_* variables if a cloud is selected', () => {
    file('clouds.yaml', prod);

    expect(read('prod', env).authUrl).toBe('https://keystone.example/identity/v3');
  });

  it('names the environment variable in errors about settings from the environment', () => {
    expect(
      faultsOf(undefined, { OS_AUTH_URL: 'keystone:5000', OS_INSECURE: '1', OS_USERNAME: 'admin' }),
    ).toBe(
      [
        'the cloud from the OS_* environment variables: 4 errors in its settings',
        'OS_AUTH_URL: "keystone:5000" is not a valid http or https URL',
        'OS_PASSWORD: is missing',
        'OS_PROJECT_NAME: is missing',
        'OS_INSECURE: certificates are always verified; set OS_CACERT to your CA',
      ].join('\n  '),
    );
  });
});

describe('invalid cloud settings', () => {
  it('reports all invalid settings together, each with its file and key', () => {
    const path = file(
      'clouds.yaml',
      `clouds:
  prod:
    auth: { auth_url: "https://k.example/v2.0", user_id: 7, project_id: 8, password: [a] }
    interface: secret
    verify: false
    cacert: nowhere.pem
    profile: vexxhost
`,
    );

    const message = faultsOf('prod');

    const key = `${path} clouds.prod`;
    expect(message.split('\n  ')).toEqual([
      `cloud prod (${path}): 6 errors in its settings`,
      `${key}.profile: is not in clouds-public.yaml, and built-in profiles are not supported; copy the settings of the profile into this cloud`,
      `${key}.auth.auth_url: OpenStack has removed Identity v2.0; use the URL that ends with /v3`,
      `${key}.auth.password: must be a string`,
      `${key}.interface: secret is not one of public, internal, admin`,
      `${key}.cacert: ${join(cwd, 'nowhere.pem')} cannot be read, or is not a PEM certificate`,
      `${key}.verify: certificates are always verified; set ${key}.cacert to your CA`,
    ]);
  });

  it.each([
    ['system_scope: all', 'system_scope: is not supported; log in to a project'],
    ['trust_id: abc', 'trust_id: is not supported'],
    ['regions: [south, east]', 'regions: does not list "north"'],
    ['network_interface: private', 'network_interface: private is not one of'],
    ['network_endpoint: https://{site}.example', 'network_endpoint: refers to {site}, which is not set'],
    ['cert: cert.pem', 'is not a file with the unencrypted key'],
    ['cert: cert.pem\n    key: -----BEGIN hunter2', 'key: must be the path of a file'],
    ['password: *hunter2', 'has an invalid alias'],
  ])('rejects the unsupported setting %j and names it in the error', (line, fault) => {
    file('cert.pem', pem('server'));
    file('clouds.yaml', `${prod}    ${line}\n`);

    expect(faultsOf('prod')).toContain(fault);
    expect(faultsOf('prod')).not.toContain('hunter2');
  });

  it('reports invalid cloud settings as a permanent error', () => {
    expect(() => read('prod')).toThrow(expect.objectContaining({ retryable: false }));
  });

  it.each([
    ['no file', undefined, 'prod', 'cloud: cannot find prod: there is neither a clouds.yaml nor OS_AUTH_URL'],
    ['another cloud', prod, 'test', '/clouds.yaml: cloud test does not exist; available clouds: prod'],
    [
      'two clouds and no selection',
      `${prod}  test: {}\n`,
      undefined,
      '/clouds.yaml: no cloud is selected; available clouds: prod, test',
    ],
    ['a list', '- prod\n', 'prod', '/clouds.yaml: must be a map with the key clouds'],
    [
      'an unsupported login method',
      prod.replace('  prod:', '  prod:\n    auth_type: token'),
      'prod',
      'token is not supported; use password or v3applicationcredential',
    ],
  ])('explains the problem with clouds.yaml in this case: %s', (_, text, cloud, fault) => {
    if (text !== undefined) file('clouds.yaml', text);

    expect(faultsOf(cloud)).toContain(fault);
  });

  it('reports the line number of invalid YAML without quoting the line', () => {
    const path = file('clouds.yaml', 'clouds:\n  prod:\n    password: hunter2: [\n');

    const message = faultsOf('prod');

    expect(message).toContain(`${path} line 3: not valid YAML`);
    expect(message).not.toContain('hunter2');
  });

  it.for([
    ['clouds:\n\tprod:\n\t\tauth: {}\n', 'line 2: not valid YAML (this line is indented with a tab'],
    ['```yaml\nclouds:\n  prod: {}\n```\n', 'line 1: not valid YAML (this line is the fence of a Markdown'],
    ['// ours\nclouds:\n  prod: {}\n', 'line 1: not valid YAML (a comment cannot start with //'],
  ] as const)('names the first mistake of %j in plain words', ([text, fault]) => {
    file('clouds.yaml', text);

    const message = faultsOf('prod');

    expect(message).toContain(fault);
    expect(message.match(/not valid YAML/g)).toHaveLength(1);
  });

  it('reports a missing file that OS_CLIENT_CONFIG_FILE points to', () => {
    file('clouds.yaml', prod);

    expect(faultsOf('prod', { OS_CLIENT_CONFIG_FILE: 'gone.yaml' })).toContain(
      `OS_CLIENT_CONFIG_FILE: the file ${join(cwd, 'gone.yaml')} does not exist`,
    );
  });
});

/** Checks before an OSISM upgrade: commands against the manager, and advisories against image tags. */
import { expect, it } from 'vitest';
import { compareWithSurvey, prepare, whyQueuesStay } from '../../../src/modules/osism/checks.ts';
import { formatTags, parseFixedTags, whyNotFixed } from '../../../src/modules/osism/fix.ts';
import { buildCommand } from '../../../src/modules/osism/osism.ts';
import {
  parseAccount,
  parseRepository,
  parseTags,
  parseVaultPassword,
  type Survey,
} from '../../../src/modules/osism/survey.ts';

const SURVEY: Survey = {
  versions: ['kolla-ansible 10.0.0 (2025.1)'],
  account: parseAccount('dragon dragon \n'),
  roles: ['nova', 'rabbitmq', 'traefik'],
  repository: parseRepository('custom/playbook-own.yml\n'),
  tags: {},
  migration: 'REQUIRED',
  vault: { kind: 'unneeded' },
};
const site = (text: string) => ({ repository: parseRepository(text) });
const VHOSTS = site('om_rpc_vhost: openstack\nom_notify_vhost: "openstack" # new\n');
const RABBITMQ = { apply: 'rabbitmq', action: 'upgrade' } as const;
const MIGRATE = { apply: 'nova', when: 'rabbitmq-migration' } as const;
const MANAGER = { name: 'manager', run: ['./run.sh'], operatorUser: true };
const VAULT = { name: 'vault', run: ['cat', '.vault_pass'] };
const vault = (text: string) => ({ vault: parseVaultPassword(text) });

it.each<[Parameters<typeof buildCommand>[0], Partial<Survey>, Record<string, string>]>([
  [{ apply: 'nova' }, {}, {}],
  [{ apply: 'own' }, {}, {}],
  [{ apply: 'heat' }, {}, { problems: 'there is no role heat' }],
  [{ apply: 'nova', environment: 'custom' }, {}, { problems: 'custom/playbook-nova.yml' }],
  [{ apply: 'blazar', environment: 'kolla' }, {}, { unchecked: 'does not list' }],
  [{ apply: 'heat' }, { roles: undefined }, { unchecked: 'lists no roles' }],
  [{ apply: 'own' }, { repository: undefined }, { unchecked: 'cannot be read' }],
  [{ apply: 'heat', when: 'offered' }, {}, { skipped: 'does not offer' }],
  [{ apply: 'heat', when: 'offered' }, { roles: undefined }, { problems: 'cannot be evaluated' }],
  [{ apply: 'traefik', when: 'traefik' }, {}, { skipped: 'traefik_enable' }],
  [{ apply: 'traefik', when: 'traefik' }, site('traefik_enable: True\r\n'), {}],
  [RABBITMQ, {}, { problems: 'only classic queues' }],
  [RABBITMQ, { versions: ['kolla-ansible 9.5.0 (2024.2)'] }, { unchecked: 'is an upgrade to OSISM 10' }],
  [RABBITMQ, { migration: undefined }, { unchecked: 'gave no result' }],
  [RABBITMQ, VHOSTS, {}],
  [MIGRATE, {}, { skipped: 'om_rpc_vhost' }],
  [MIGRATE, { ...VHOSTS, migration: 'IN PROGRESS' }, {}],
  [MIGRATE, { ...VHOSTS, migration: 'NOT required' }, { skipped: 'no classic queues' }],
  [MIGRATE, { ...VHOSTS, migration: undefined }, { problems: 'cannot be evaluated' }],
  [MIGRATE, site('om_rpc_vhost: openstack'), { problems: 'only partly configured' }],
  [MANAGER, { account: parseAccount('nightshift dragon \n') }, { problems: 'nightshift ALL=(dragon)' }],
  [VAULT, vault('unneeded\n'), {}],
  [VAULT, vault('accepted\n'), {}],
  [VAULT, vault('missing .vault_pass\n'), { problems: 'environments/.vault_pass is missing' }],
  [VAULT, vault('unreadable .vault_pass\n'), { problems: 'gave no vault password' }],
  [VAULT, vault('rejected manager/.vault_pass\n'), { problems: 'manager/.vault_pass does not decrypt' }],
  [VAULT, vault(''), { unchecked: 'whether the vault password is right' }],
  [MANAGER, vault('accepted\n'), { unchecked: 'how the command manager gets the vault password' }],
  [{ name: 'docker', run: ['osism', 'update', 'docker'] }, vault('accepted\n'), { unchecked: 'docker gets' }],
  [{ apply: 'nova' }, vault('rejected .vault_pass\n'), {}],
])(
  'the command %j is checked against the roles and settings of the OSISM manager (case %#)',
  (command, survey, found) => {
    const expected = Object.entries(found).map(([kind, words]) => [kind, [expect.stringContaining(words)]]);

    expect(compareWithSurvey([buildCommand(command)], { ...SURVEY, ...survey })).toEqual({
      problems: [],
      warnings: [],
      unchecked: [],
      skipped: [null],
      ...Object.fromEntries(expected),
    });
  },
);

it('a missing role is only a warning if the manager update may add it, and is checked again after that update', () => {
  const commands = [MANAGER, { apply: 'valkey' }].map(buildCommand);
  const survey = { ...SURVEY, account: parseAccount('nightshift dragon sudo\n') };

  expect(compareWithSurvey(commands, survey)).toMatchObject({
    problems: [],
    warnings: [expect.stringContaining('valkey')],
  });
  expect(prepare(commands, survey)).toMatchObject([
    { argv: ['sudo', '-n', '-H', '-u', 'dragon', './run.sh'] },
    { surveyFirst: true },
  ]);
});

it.each([
  ['nova_tag: "2024.2" # or "2025.1"', "nova_tag: '2025.1'", undefined],
  ['nova_api_tag: "2025.1"', 'nova_tag: 2025.1', undefined],
  ['nova_api_tag: "2025.1"', 'nova_tag: old\nnova_api_tag: "2025.1"', undefined],
  ['nova_tag: 29.1.1.20240723', 'nova_tag: 29.1.1.20240723', undefined],
  ['nova_tag: "2025.1"', '# nova_tag: "2025.1"', 'needs `nova_tag: "2025.1"`'],
  ['nova_tag: "2024.2" # or "2025.1"', 'nova_tag: "2024.2"', 'needs `nova_tag: "2025.1"`'],
  ['nova_tag: "2025.1"', 'nova_tag: "2025.1"\nnova_api_tag: old', 'needs `nova_api_tag: "2025.1"`'],
  ['nova_tag: "2024.2"', 'nova_tag: "2024.2"', 'the manager deploys 2025.1'],
])('the tags in the advisory %j are checked against the image tags %j', (advisory, images, why) => {
  const reasons = parseFixedTags(advisory).map((tag) =>
    whyNotFixed(tag, { ...SURVEY, tags: parseTags(images) }),
  );

  expect(reasons).toEqual([why && expect.stringContaining(why)]);
});

it('the dry run shows the image tags of each service, or says that images.yml cannot be read', () => {
  const tags = parseTags(
    'nova_compute_tag: "fix-1"  # for now\nnova_image: x\nnovnc_tag: other\nhaproxy_tag: fix-2\n',
  );

  expect(formatTags(tags, ['nova', 'loadbalancer', 'cinder'])).toEqual([
    'nova: images.yml sets nova_compute fix-1',
    'loadbalancer: images.yml sets haproxy fix-2',
    'cinder: images.yml sets no tag',
  ]);
  expect(formatTags(undefined, ['nova'])).toEqual([
    expect.stringContaining('unknown, because images.yml cannot be read'),
  ]);
});

const RELEASE_NAMESPACE = 'docker_namespace: kolla/release/2025.1';
const NOVA_API = ['nova_api_tag: "2025.1"', 'nova_api_image: "registry.osism.tech/kolla/nova-api"'] as const;
const [API_TAG, API_IMAGE] = NOVA_API;

it.each<[string, string, string, string, readonly string[]]>([
  ['names only the tag', API_TAG, RELEASE_NAMESPACE, '', NOVA_API],
  ['repeats the tag beside the image', [API_TAG, ...NOVA_API].join('\n'), RELEASE_NAMESPACE, '', NOVA_API],
  ['has been followed only in part', API_TAG, RELEASE_NAMESPACE, API_TAG, [API_IMAGE]],
  ['has been followed', API_TAG, RELEASE_NAMESPACE, NOVA_API.join('\n'), []],
  ['is read at a site with rolling tags', NOVA_API.join('\n'), 'docker_namespace: kolla', '', [API_TAG]],
  [
    'names the tag of a release',
    'nova_api_tag: 31.3.1.20260615',
    RELEASE_NAMESPACE,
    '',
    ['nova_api_tag: "31.3.1.20260615"'],
  ],
  [
    'is read at a site with a mirror',
    NOVA_API.join('\n'),
    `${RELEASE_NAMESPACE}\ndocker_registry_kolla: mirror.example`,
    API_TAG,
    ['nova_api_image: "mirror.example/kolla/nova-api"'],
  ],
  [
    'names the tag of a whole service',
    'keystone_tag: "2025.1"',
    RELEASE_NAMESPACE,
    'keystone_tag: "2025.1"\nkeystone_image: r/kolla/keystone\nkeystone_ssh_image: r/kolla/keystone-ssh',
    [
      'keystone_fernet_image: "registry.osism.tech/kolla/keystone-fernet"',
      'keystone_httpd_image: "registry.osism.tech/kolla/httpd"',
    ],
  ],
  [
    'names a service whose images are not known',
    'glance_tag: "2025.1"',
    RELEASE_NAMESPACE,
    'glance_tag: "2025.1"',
    ['NAME_image: "registry.osism.tech/kolla/IMAGE"'],
  ],
  [
    'names an image that other containers share',
    'neutron_server_tag: "2025.1"',
    RELEASE_NAMESPACE,
    'neutron_server_tag: "2025.1"\nneutron_server_image: r/kolla/neutron-server',
    [
      'neutron_rpc_server_tag: "2025.1"',
      'neutron_periodic_worker_tag: "2025.1"',
      'neutron_ovn_maintenance_worker_tag: "2025.1"',
    ],
  ],
  [
    'names Nova at a site that has pinned libvirt',
    'nova_tag: "2025.1"',
    '',
    'nova_tag: "2025.1"\nnova_libvirt_tag: 10.0.0.20260615',
    [],
  ],
])('asks for every line that a pull needs if an advisory %s', (_, advisory, configuration, images, lines) => {
  const survey = {
    ...SURVEY,
    ...site(configuration),
    tags: parseTags(images),
    sources: parseTags(images, '_image'),
  };
  const reasons = parseFixedTags(advisory).map((tag) => whyNotFixed(tag, survey) ?? '');

  expect(reasons.join().match(/(?<=`)\w+: [^`]+/g) ?? []).toEqual(lines);
});

it.each<[string, Parameters<typeof buildCommand>[0][], boolean]>([
  ['delete nova', [{ apply: 'nova', action: 'upgrade' }], true],
  ['delete nova', [{ apply: 'nova', action: 'reconfigure' }], true],
  ['delete nova', [{ apply: 'neutron', action: 'upgrade' }], false],
  ['delete nova', [{ apply: 'nova', action: 'config' }], false],
  ['delete', [{ apply: 'nova', action: 'upgrade' }], false],
  ['prepare', [], true],
])('decides whether the RabbitMQ command `%s` may run after %j', (words, earlier, mayRun) => {
  const command = buildCommand({
    name: 'queues',
    run: ['osism', 'migrate', 'rabbitmq3to4', ...words.split(' ')],
  });

  expect(whyQueuesStay(command, earlier.map(buildCommand)) === undefined).toBe(mayRun);
});

/**
 * A manager with the real `osism` command, Celery workers, scripts of the containers, run.sh and Ansible, from the folder
 * `OSISM_PROGRAMS` (see test/suites/platforms/README.md). Its secrets are encrypted. Docker is a script that runs everything
 * on the machine itself, which also stands for the nodes, and the playbooks only record that they have run.
 */
import { once } from 'node:events';
import { chmodSync, existsSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { REPOSITORY } from '../../../../src/modules/osism/survey.ts';
import { bootMachines, CAN_BOOT_MACHINES, type Machines } from './machines.ts';

const PROGRAMS = process.env['OSISM_PROGRAMS'];
export const HAS_OSISM = PROGRAMS !== undefined && CAN_BOOT_MACHINES;

export const VAULT_PASSWORD = 'correct $horse';
const HOST = 'manager1';
const ENVIRONMENTS = `${REPOSITORY}/environments`;
const COLLECTION = '/home/dragon/.ansible/collections/ansible_collections/osism/manager';
const ROLES = new URL('../../../modules/osism/support/osism-recordings/roles.txt', import.meta.url);

const INVENTORY = `
[control]
ctl1
[compute]
hv1
[generic:children]
control
compute
[monitoring:children]
control
[all:vars]
ansible_connection=local
ansible_python_interpreter=python`;

/** A container gets only the variables that it is given. Each file in /srv/state/containers holds the id of an image. */
const DOCKER = `#!/bin/sh
[ "$(id -un)" = dragon ] || exec sudo -H -u dragon "$0" "$@"
command=$1 containers=/srv/state/containers
shift
case $command in
exec)
  [ "$1" != -i ] || shift
  case $1 in osismclient|osism-ansible) shift ;; *) exit 1 ;; esac
  case "$1 $2 $3" in 'osism apply '?*) echo "$*" | cut -d' ' -f2- >>/srv/state/told ;; esac
  PATH=/opt/python/bin:$PATH exec "$@" ;;
run)
  until [ "$1" = registry.osism.tech/osism/seed:latest ]; do
    [ "$1" != -e ] || variables="$variables $2"
    shift
  done
  shift
  exec env -i HOME=$HOME LANG=$LANG PATH=$PATH CONTAINER=seed $variables /opt/seed.sh "$@" ;;
ps) ls $containers ;;
inspect) echo "/$3 sha256:$(cat $containers/$3) kolla/$3:tag" ;;
images) name=\${3##*/}; cat $containers/$name ;;
esac`;

/** Kolla's worker and the reconciler both call /run.sh, each in its own container. */
const RUN = `#!/bin/sh
[ $# = 0 ] || exec /opt/kolla.sh "$@"
cp ${REPOSITORY}/inventory/hosts /ansible/inventory/fast/`;

const ENVIRONMENT = `PATH=/usr/local/bin:/opt/python/bin:/usr/sbin:/usr/bin
LANG=C.UTF-8
DOCKER_HOST=unix:///srv/docker.sock
GATHER_FACTS_SCHEDULE=0
INVENTORY_RECONCILER_SCHEDULE=0
INSTALL_ANSIBLE=false
INSTALL_ANSIBLE_ROLES=false`;

const SERVICES = {
  redis: 'redis-server --bind 127.0.0.1 --save ""',
  'osism-ansible': '/opt/python/bin/osism worker -n 1 osism-ansible',
  'kolla-ansible': '/opt/python/bin/osism worker -n 1 kolla-ansible',
  reconciler:
    '/opt/python/bin/celery -A osism.tasks.reconciler worker -n reconciler -Q reconciler -c 1 -l INFO',
};

/** What the plays of run.sh do. A new manager has forgotten the vault password. */
const MANAGER_PLAYS = {
  keypair: 'touch {{ keypair_dest }}',
  configuration: `cp --remove-destination /opt/next-run.sh ${ENVIRONMENTS}/manager/run.sh`,
  manager: 'echo 10.2.0 >/srv/state/version; redis-cli del ansible_vault_password',
  docker: 'true',
};

/** Records its name and hosts, and fails unless Ansible has decrypted the secrets. */
function playbook(name: string, script: string): string {
  const record = `echo ${name} {{ ansible_play_hosts | sort | join(',') }} $CONTAINER >>/srv/state/plays`;
  const raw = `test {{ secret }} = decrypted && ${record} && { ${script}; }`;
  const play = { hosts: 'all', connection: 'local', gather_facts: false, tasks: [{ raw, run_once: true }] };
  return stringify([play]);
}

function filesOfManager(): Record<string, string> {
  const files: Record<string, string> = {
    '/etc/environment': ENVIRONMENT,
    '/etc/sudoers':
      'Defaults env_file=/etc/environment, secure_path=/usr/local/bin:/opt/python/bin:/usr/bin\nroot ALL=(ALL) ALL',
    '/opt/docker': DOCKER,
    '/run.sh': RUN,
    '/select-collections.py': 'print("/home/dragon/.ansible/collections")',
    '/ansible/inventory/fast/hosts': INVENTORY,
    [`${REPOSITORY}/inventory/hosts`]: INVENTORY,
    [`${ENVIRONMENTS}/ansible.cfg`]: '[defaults]',
    [`${ENVIRONMENTS}/manager/hosts`]: HOST,
  };
  const roles = [...readFileSync(ROLES, 'utf8').matchAll(/^\| ([a-z]\S+) +\| (\w+) +\|$/gm)];
  for (const [, role = '', environment = ''] of roles) {
    const isKolla = environment === 'kolla';
    const replace = `[ {{ kolla_action }} != upgrade ] || echo new >/srv/state/containers/${role}_api`;
    files[`/ansible/${environment}${isKolla ? '-' : '/'}${role}.yml`] = isKolla
      ? playbook(`{{ kolla_action }} ${role}`, replace)
      : playbook(role, 'true');
    const list = `/interface/playbooks/${isKolla ? 'kolla' : 'osism'}-ansible.yml`;
    files[list] = `${files[list] ?? ''}${role}: ${environment}\n`;
  }
  for (const environment of ['.', 'manager', ...roles.map(([, , name]) => name)]) {
    files[`${ENVIRONMENTS}/${environment}/configuration.yml`] = 'configuration_git_version: main';
    files[`${ENVIRONMENTS}/${environment}/images.yml`] = 'docker_registry: registry.example.org';
    files[`${ENVIRONMENTS}/${environment}/secrets.yml`] = 'secret: decrypted';
  }
  for (const [play, script] of Object.entries(MANAGER_PLAYS))
    files[`${COLLECTION}/playbooks/${play}.yml`] = playbook(`run.sh ${play}`, script);
  for (const [name, command] of Object.entries(SERVICES))
    files[`/etc/systemd/system/${name}.service`] =
      `[Unit]\nStartLimitIntervalSec=0\n[Service]\nUser=dragon\nEnvironmentFile=/etc/environment\nRestart=always\nExecStart=${command}`;
  return files;
}

/** Docker's API, as far as `osism get versions manager` asks it. */
async function serveVersions({ shared }: Machines): Promise<Server> {
  const server = createServer(({ url = '' }, response) => {
    const Labels = {
      'org.opencontainers.image.version': readFileSync(join(shared, 'state/version'), 'utf8').trim(),
      'de.osism.release.openstack': '2025.1',
    };
    response.statusCode = url.includes('ceph-ansible') ? 404 : 200;
    response.end(
      JSON.stringify({ ApiVersion: '1.44', message: 'No such container', Id: url, Config: { Labels } }),
    );
  });
  await once(server.listen(join(shared, 'docker.sock')), 'listening');
  chmodSync(join(shared, 'docker.sock'), 0o666);
  return server;
}

export type RealOsism = Awaited<ReturnType<typeof startRealOsism>>;

/** It has the run.sh of 9.5.0, which is also that of 10.1.0, until the play `configuration` fetches that of 10.2.0. */
export async function startRealOsism() {
  const [programs, python] = [realpathSync(PROGRAMS!), realpathSync(join(PROGRAMS!, 'python'))];
  const machines = await bootMachines([HOST], [{ any: ['sudo'], debian: 'sudo' }], [programs, python]);
  const docker = await serveVersions(machines);
  const close = (): Promise<void> => {
    docker.close();
    return machines.close();
  };
  const sh = (script: string) => machines.sh(HOST, script);
  const lines = (file: string) => (existsSync(join(machines.shared, file)) ? machines.lines(file) : []);
  try {
    for (const [path, text] of Object.entries(filesOfManager())) machines.write(HOST, path, text);
    await sh(`useradd dragon; echo 127.0.0.1 redis >>/etc/hosts; cd ${programs}
      ln -s ${python} /opt/python; ln -sf /opt/docker /srv/openstack /usr/local/bin/; ln -s /srv/state /root/
      install ansible-collection-services/roles/manager/templates/wrapper/osism.j2 /usr/local/bin/osism
      cp -n container-image-osism-ansible/files/scripts/* /
      install container-image-kolla-ansible/files/scripts/2025.1/run.sh /opt/kolla.sh
      install container-images/seed/files/run.sh /opt/seed.sh
      install generics-9.5.0/environments/manager/run.sh ${ENVIRONMENTS}/manager/
      install generics-10.2.0/environments/manager/run.sh /opt/next-run.sh
      mkdir -p /share /srv/state/containers; cd /srv/state; touch told
      echo 9.5.0 >version; echo old | tee containers/keystone_api containers/nova_api
      cd ${ENVIRONMENTS}; echo '${VAULT_PASSWORD}' >.vault_pass
      LANG=C.UTF-8 /opt/python/bin/ansible-vault encrypt --vault-password-file .vault_pass secrets.yml */secrets.yml
      cd ..; git init -qb main; git add .; git -c user.name=dragon -c user.email=dragon@example.org commit -qm site
      chown -R dragon: . /home/dragon /share /srv/state /ansible
      systemctl start ${Object.keys(SERVICES).join(' ')}
      timeout 600 sh -c 'until [ "$(journalctl --output=cat | grep -c " ready\\.$")" = 3 ]; do sleep 1; done'`);
  } catch (error) {
    await close();
    throw error;
  }
  return {
    host: machines.host(HOST),
    sh,
    /** The commands that have started a play, without `osism`, and those of `openstack`. */
    get told(): readonly string[] {
      return lines('state/told');
    },
    /** The plays that Ansible has run, each with its hosts. */
    get plays(): readonly string[] {
      return lines('state/plays');
    },
    install: (program: string, script: string): void =>
      writeFileSync(join(machines.shared, program), script, { mode: 0o755 }),
    close,
  };
}

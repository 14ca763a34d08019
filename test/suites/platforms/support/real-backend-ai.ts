/**
 * A host with the real manager's command line, models and migrations from the folder `BACKEND_AI_PROGRAMS` (see
 * test/suites/platforms/README.md), and the real pip, PostgreSQL, etcd and systemd. The servers are plain HTTP servers.
 *
 * Backend.AI contacts the cloud metadata address when it is imported, so the host has no network except loopback.
 */
import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { addUnit, ENVIRONMENT, HOST } from './backend-ai-host.ts';
import { bootMachines, CAN_BOOT_MACHINES, type Machines } from './machines.ts';

const PROGRAMS = process.env['BACKEND_AI_PROGRAMS'];
export const HAS_BACKEND_AI = PROGRAMS !== undefined && CAN_BOOT_MACHINES;

const POSTGRES = '/usr/lib/postgresql/15/bin';
/** The ports of PostgreSQL and etcd are those of Backend.AI's sample configuration. */
const CONNECTION = '--host=127.0.0.1 --port=8100 --username=postgres';
const ETCD = 'http://127.0.0.1:8120';
/** Prepares a shell for the manager's commands. */
export const AS_MANAGER = `cd /home/bai/manager; PATH=${ENVIRONMENT}/bin:$PATH`;

/** Those that Backend.AI's installer loads, in its order. */
const FIXTURES = [
  'container-registries-harbor',
  'users',
  'keypairs',
  'set-user-main-access-keys',
  'resource-presets',
  'roles',
];

/** Lists every column, constraint, index and value of an enumeration. Each row begins with a name. */
const SCHEMA = `
SELECT 'column ' || attrelid::regclass || '.' || attname,
  concat_ws(' ', format_type(atttypid, atttypmod), attnotnull, pg_get_expr(adbin, adrelid))
FROM pg_attribute JOIN pg_class ON pg_class.oid = attrelid LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
WHERE relnamespace = 'public'::regnamespace AND relkind = 'r' AND attnum > 0 AND NOT attisdropped
UNION SELECT 'constraint ' || conname, conrelid::regclass || ' ' || pg_get_constraintdef(oid)
FROM pg_constraint WHERE connamespace = 'public'::regnamespace
UNION SELECT 'index ' || indexname, indexdef FROM pg_indexes WHERE schemaname = 'public'
UNION SELECT 'enum ' || enumtypid::regtype, enumlabel FROM pg_enum`;

/** Installs a release with a new database and the example fixtures. */
export async function bootRealBackendAi(release: string): Promise<Machines> {
  const [programs, python] = [realpathSync(PROGRAMS!), realpathSync(join(PROGRAMS!, 'python'))];
  const needs = [
    { any: [`${POSTGRES}/postgres`], debian: 'postgresql-15' },
    { any: ['curl'], debian: 'curl' },
  ];
  const machines = await bootMachines([HOST], needs, [programs, python]);
  try {
    await machines.isolate(HOST);
    machines.write(
      HOST,
      '/etc/pip.conf',
      `[global]\nno-index = true\nfind-links = ${programs}/wheels\ncompile = false`,
    );
    machines.write(HOST, `${ENVIRONMENT}/bin/pip`, `#!/bin/sh\nexec ${ENVIRONMENT}/bin/python -m pip "$@"`);
    machines.write(HOST, '/home/bai/manager/schema.sql', SCHEMA);
    addUnit(machines, 'manager', 8081);
    addUnit(machines, 'agent', 6003);
    await machines.sh(
      HOST,
      `[ "$(ip -brief link | cut -d' ' -f1)" = lo ]
      ln -sf /bin/true /usr/local/sbin/docker
      install -d -o postgres /var/lib/database; cd /var/lib/database
      runuser -u postgres -- ${POSTGRES}/initdb --auth=trust --encoding=UTF8 --locale=C .
      runuser -u postgres -- ${POSTGRES}/pg_ctl -D . -l log -o '-p 8100 -k /var/lib/database' start
      systemd-run ${python}/bin/etcd --data-dir /var/lib/etcd --listen-client-urls ${ETCD} --advertise-client-urls ${ETCD}
      ${python}/bin/python -m venv --without-pip --system-site-packages ${ENVIRONMENT}
      ${AS_MANAGER}
      pip install backend.ai-manager==${release} backend.ai-agent==${release}
      sed 's/^num-proc.*/num-proc = 1/' ${programs}/source/configs/manager/halfstack.toml >manager.toml
      cp ${programs}/source/configs/manager/halfstack.alembic.ini alembic.ini
      ${POSTGRES}/createdb ${CONNECTION} backend
      backend.ai mgr schema oneshot
      for name in ${FIXTURES.join(' ')}; do
        backend.ai mgr fixture populate ${programs}/source/fixtures/manager/example-$name.json
      done
      backend.ai mgr etcd put manager/status running
      systemctl start backendai-manager backendai-agent`,
    );
  } catch (error) {
    await machines.close();
    throw error;
  }
  return machines;
}

export const PSQL = `${POSTGRES}/psql ${CONNECTION} --no-align --tuples-only --set=ON_ERROR_STOP=1`;
export const BACKUP = ['sh', '-c', `${POSTGRES}/pg_dump ${CONNECTION} --file="$(mktemp)" backend`];

/** The names of all that differs between the database and that of a new installation of the installed release. */
export async function compareWithNewSchema(machines: Machines): Promise<readonly string[]> {
  const differences = await machines.sh(
    HOST,
    `${AS_MANAGER}; ${POSTGRES}/createdb ${CONNECTION} new
    sed 's|/backend$|/new|' alembic.ini >new.ini; backend.ai mgr schema oneshot -f new.ini >&2
    for database in backend new; do ${PSQL} --file=schema.sql $database >$database.txt; done
    sort backend.txt new.txt | uniq --unique | cut -d'|' -f1 | sort --unique`,
  );
  return differences.split('\n');
}

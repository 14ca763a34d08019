/**
 * A Backend.AI cluster for upgrade tests: pip, systemctl, docker, curl, alembic and backend.ai are programs that
 * keep their state in files, and each host is a folder. They refuse what the real ones refuse, with the same
 * messages. Packages are real wheels, with migrations and histories like the real ones.
 */
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Host } from '../../../../src/core/hosts/host.ts';
import { withChangedWords } from '../../../support/detached-requests.ts';
import { thisMachine } from '../../../support/this-machine.ts';

/** The python3 on the path may be a version manager's script, which is slow to start. */
const PYTHON3 = `${existsSync('/usr/bin/python3') ? '/usr/bin/' : ''}python3 -S`;

const SUDO = `
shift
exec "$@"`;

const SYSTEMCTL = `
case $1 in
show)
  [ -e "$HOME/runs.$3" ] && echo ActiveState=active || echo ActiveState=inactive
  [ -e "$HOME/crashes.$3" ] && echo NRestarts=3 || echo NRestarts=0 ;;
start)
  [ ! -e "$HOME/refuses.$2" ] || { echo "Job for $2.service failed" >&2; exit 1; }
  : >"$HOME/runs.$2"; echo "start $2" >>"$CLUSTER/acts" ;;
stop) rm -f "$HOME/runs.$2"; echo "stop $2" >>"$CLUSTER/acts" ;;
esac`;

/** Versions are called as pip calls them: 24.9.0. */
const PIP = `
env=\${0%/bin/pip}
case $1 in
index) echo "Available versions: $(cat "$CLUSTER/published.$4" 2>/dev/null || cat "$CLUSTER/published")"; exit ;;
show) [ -e "$env/$2" ] || exit 1; read -r version <"$env/$2"; echo "Version: $version"; exit ;;
download)
  [ ! -e "$CLUSTER/offline" ] || { echo "ERROR: Could not connect" >&2; exit 1; }
  for word; do
    [ "$before" = --dest ] && folder=$word
    before=$word
  done
  version=\${word##*==}
  rest=\${version#*.} version=\${version%%.*}.\${rest#0}
  [ -e "$CLUSTER/wheel.$version" ] || { echo "ERROR: No matching distribution found for $word" >&2; exit 1; }
  wheel=$CLUSTER/backend_ai_manager-$version-py3-none-any.whl
  [ -e "$wheel" ] || { cd "$CLUSTER/wheel.$version" && ${PYTHON3} -m zipfile -c "$wheel.$$" * && mv "$wheel.$$" "$wheel"; }
  exec cp "$wheel" "$folder" ;;
list) cd "$env"; for name in backend.ai-*; do read -r version <"$name"; echo "$name==$version"; done; exit ;;
esac
read -r python <"$env/python"
for word; do
  case $word in
  --dry-run) dry=1 ;;
  *==*)
    name=\${word%%==*} version=\${word##*==}
    rest=\${version#*.} version=\${version%%.*}.\${rest#0}
    read -r needs <"$CLUSTER/python.$version"
    if [ "$needs" != "$python" ]; then
      echo "ERROR: Ignored the following versions that require a different python version: $version Requires-Python $needs" >&2
      echo "ERROR: No matching distribution found for $word" >&2
      exit 1
    fi
    [ "$dry" ] && continue
    [ ! -e "$CLUSTER/offline" ] || { echo "ERROR: Could not connect" >&2; exit 1; }
    [ ! -e "$CLUSTER/idle" ] || continue
    echo "install $word" >>"$CLUSTER/acts"
    echo "$version" >"$env/$name" ;;
  esac
done`;

/** \`history.VERSION\` has revisions, the oldest first; \`db\` those that were applied, \`heads\` where alembic takes it to be.
 * Two revisions of 26.4 cannot be applied by the same call, like the real ones. */
const ALEMBIC = `
cd "$CLUSTER"
read -r version <"\${0%/bin/alembic}/backend.ai-manager"
read -r heads <heads
history=history.$version
known() { grep -qx "$heads" $history || { echo "FAILED: Can't locate revision identified by '$heads'"; exit 255; }; }
case "$*" in
current)
  echo 'INFO  [alembic.runtime.migration] Context impl PostgresqlImpl.' >&2
  case $heads in *' '*) printf '%s\\n' $heads; exit ;; esac
  known
  [ "$(tail -n 1 $history)" = $heads ] && echo "$heads (head)" || echo $heads ;;
upgrade*)
  case $heads in *' '*) echo "FAILED: Requested revision overlaps with other requested revisions"; exit 255 ;; esac
  known
  for revision in $(sed "0,/^$heads\\$/d" $history | sed "/^$2\\$/q"); do
    grep -qx $revision db && { echo "DuplicateColumn: $revision" >&2; exit 1; }
    [ ! -e broken.$revision ] || { echo 'sqlalchemy.exc.OperationalError: disk full' >&2; exit 1; }
    [ $revision != dec0deba5893 ] || [ ! "$committed" ] || { echo 'SAVEPOINT can only be used in transaction blocks' >&2; exit 1; }
    [ $revision != e3111d960208 ] || committed=1
    echo $revision >>db; echo $revision >heads; echo "migrate $revision" >>acts
  done ;;
'stamp --purge head') tail -n 1 $history >heads ;;
stamp*) heads=$3; known; echo $3 >heads ;;
downgrade*)
  known
  for revision in $(sed "0,/^$2\\$/d" $history); do sed -i "/^$revision\\$/d" db; done
  echo $2 >heads; echo "downgrade $2" >>acts ;;
*) exit 2 ;;
esac`;

/** \`sessions\` has a line for each container. */
const DOCKER = `
[ "$1 $2" = 'ps --filter=label=ai.backend.kernel-id' ] || exit 125
cat "$HOME/sessions"`;

/** `http.PORT` has the status of a component that does not answer 200, or `closed`. Opens no connection. */
const CURL = `
for url; do :; done
port=\${url##*:} status=200
port=\${port%%/*}
[ ! -e "$HOME/http.$port" ] || read -r status <"$HOME/http.$port"
[ "$status" != closed ] || { printf 000; echo "curl: (7) Failed to connect to 127.0.0.1 port $port" >&2; exit 7; }
printf "$status"`;

const BACKEND_AI = `
cd "$CLUSTER"
[ "$4" != config/watcher/token ] || exec cat token 2>/dev/null
case "$2 $3" in
'etcd get') cat status; exit ;;
'etcd put') echo "$5" >status; echo "sessions $5" >>acts; exit ;;
esac
read -r version <"\${0%/bin/backend.ai}/backend.ai-manager"
[ -e dump.$version.$4 ] || { echo "Could not find revision history dump as of Backend.AI version $4" >&2; exit 1; }
for revision in $(grep -vxFf dump.$version.$4 history.$version); do
  grep -qx $revision db && { echo "DuplicateColumn: $revision" >&2; exit 1; }
  echo $revision >>db; echo "migrate $revision" >>acts
done
echo "$(cat heads) $revision" >heads`;

export interface Release {
  /** As pip calls it. */
  readonly version: string;
  /** Of the database, the oldest first. The third one has a `depends_on`. */
  readonly revisions: readonly string[];
  /** Whose histories it brings along, by its tag: 24.03.11. */
  readonly dumps?: Readonly<Record<string, readonly string[]>>;
  readonly python?: string;
}

const PYTHON = '==3.12.*';
const PYTHON_PROGRAM = `
exec ${PYTHON3} "$@"`;

/** The revisions of an older line, and of the next one: fixes went into both, so it has `r3` before what the old one has. */
export const OLD = ['r1', 'r2', 'r4'];
export const NEW = ['r1', 'r2', 'r3', 'r4', 'r5'];
export const MINORS = [
  { version: '24.3.9', revisions: ['r1', 'r2'] },
  { version: '24.3.10', revisions: ['r1', 'r2'] },
  { version: '24.3.11', revisions: OLD },
] as const;
export const MAJOR = { version: '24.9.0', revisions: NEW, dumps: { '24.03.11': OLD } };

/** Released with the agent, and useless beside another release of it. */
const PLUGIN = 'backend.ai-accelerator-cuda-open';

const THIS_MACHINE = thisMachine();

/** `m1` has the manager and the webserver, `a1` an agent with a plugin. */
export class BackendAiCluster {
  readonly #dir: string;
  readonly components = { manager: ['m1'], webserver: ['m1'], agent: ['a1'] };

  /** Keeps itself in a folder of its own in `dir`. The first of the releases is installed. */
  constructor(dir: string, releases: readonly [Release, ...Release[]]) {
    this.#dir = mkdtempSync(join(dir, 'backend-ai-'));
    const [{ version, revisions }] = releases;
    this.write('published', releases.map((one) => one.version).join(', '));
    for (const one of releases) {
      this.write(`history.${one.version}`, lines(one.revisions));
      this.write(`python.${one.version}`, one.python ?? PYTHON);
      for (const [dump, known] of Object.entries(one.dumps ?? {}))
        this.write(`dump.${one.version}.${dump}`, lines(known));
      this.#pack(one);
    }
    this.write('db', lines(revisions));
    this.write('heads', revisions.at(-1)!);
    this.write('acts', '');
    this.write('status', 'running');
    for (const [name, hosts] of Object.entries(this.components)) this.#install(hosts[0]!, name, version);
    this.installPrograms();
  }

  /** What the wheel of the manager has inside, as far as the database goes. */
  #pack({ version, revisions, dumps = {}, python = PYTHON }: Release): void {
    this.write(`wheel.${version}/backend_ai_manager.dist-info/METADATA`, `Requires-Python: ${python}`);
    const folder = `wheel.${version}/ai/backend/manager/models/alembic`;
    for (const [i, revision] of revisions.entries()) {
      const follows = i === 0 ? 'None' : `"${revisions[i - 1]}"`;
      const text = `"""What it does\n\nRevises: nothing\n"""\n\nrevision = "${revision}"\ndown_revision = ${follows}  # before`;
      const dependency = `depends_on = ${i === 2 ? `"${revisions[0]}"` : 'None'}`;
      this.write(`${folder}/versions/${revision}_what_it_does.py`, `${text}\n${dependency}`);
    }
    this.write(`${folder}/versions/__init__.py`, '');
    for (const [dump, known] of Object.entries(dumps)) {
      const all = { manager_version: dump, revisions: known.map((revision) => ({ revision, doc: 'x' })) };
      this.write(`${folder}/revision_history/${dump}.json`, JSON.stringify(all));
    }
  }

  #install(host: string, name: string, version: string): void {
    const env = `${host}/home/bai/${name}/.venv`;
    this.write(`${env}/backend.ai-${name}`, version);
    if (name === 'agent') this.write(`${env}/${PLUGIN}`, version);
    this.write(`${env}/python`, PYTHON);
    this.write(`${host}/runs.backendai-${name}`, '');
    this.write(`${host}/sessions`, '');
  }

  /** A stored sample of a cluster has the programs of its time, which this replaces. */
  installPrograms(): void {
    for (const [name, hosts] of Object.entries(this.components)) this.#installProgramsOf(hosts[0]!, name);
  }

  #installProgramsOf(host: string, name: string): void {
    const env = `${host}/home/bai/${name}/.venv`;
    const programs = {
      [`${host}/bin/systemctl`]: SYSTEMCTL,
      [`${host}/bin/sudo`]: SUDO,
      [`${host}/bin/curl`]: CURL,
      [`${host}/bin/docker`]: DOCKER,
      [`${env}/bin/pip`]: PIP,
      [`${env}/bin/python`]: PYTHON_PROGRAM,
      [`${env}/bin/alembic`]: ALEMBIC,
      [`${env}/bin/backend.ai`]: BACKEND_AI,
    };
    for (const [path, text] of Object.entries(programs)) {
      this.write(path, `#!/bin/sh${text}\n`);
      chmodSync(join(this.#dir, path), 0o755);
    }
  }

  /** `machine` is where its programs run: this one, unless another way to it is to be tried. */
  host(name: string, machine = THIS_MACHINE): Host {
    const home = join(this.#dir, name);
    const env = [`HOME=${home}`, `PATH=${home}/bin:${process.env['PATH']}`, `CLUSTER=${this.#dir}`];
    const withEnv: Host = { run: (argv, options) => machine.run(['env', ...env, ...argv], options) };
    return withChangedWords(withEnv, (word) => word.replaceAll('/home/bai', `${home}/home/bai`));
  }

  write(file: string, text: string): void {
    const path = join(this.#dir, file);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text.endsWith('\n') || text === '' ? text : `${text}\n`);
  }

  remove(file: string): void {
    rmSync(join(this.#dir, file), { recursive: true, force: true });
  }

  /** What runs on the agent: a line for each container, with the session that it belongs to. */
  compute(...containers: readonly string[]): void {
    this.write('a1/sessions', lines(containers));
  }

  read(file: string): readonly string[] {
    const path = join(this.#dir, file);
    return existsSync(path) ? readFileSync(path, 'utf8').split('\n').filter(Boolean) : [];
  }

  /** What is installed and whether it runs, in the order of the components. */
  get state(): readonly string[] {
    return Object.entries(this.components).map(([name, [host]]) => {
      const runs = existsSync(join(this.#dir, `${host}/runs.backendai-${name}`));
      const [version = 'nothing'] = this.read(`${host}/home/bai/${name}/.venv/backend.ai-${name}`);
      return `${name} ${version} ${runs ? 'runs' : 'stopped'}`;
    });
  }
}

function lines(words: readonly string[]): string {
  return words.join('\n');
}

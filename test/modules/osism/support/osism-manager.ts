/**
 * An OSISM manager: a real sshd with programs `osism` and `docker` that print recorded output of the real ones. Plays
 * do nothing except record that they were started.
 */
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Host } from '../../../../src/core/hosts/host.ts';
import { sshHosts } from '../../../../src/core/hosts/ssh/ssh.ts';
import { REPOSITORY } from '../../../../src/modules/osism/survey.ts';
import { type Sshd, startQuickSshd } from '../../../support/sshd.ts';

/** A play that is no file in `plays` succeeds while `osism apply` waits for it. */
type Play =
  | 'fails'
  /** These two succeed without having replaced a container. */
  | 'changes nothing'
  | 'reaches no host'
  /** A new image is pulled, but the container is only restarted. */
  | 'only restarts'
  /** Prints nothing for so long that `osism apply` gives up; it ends when it is no longer held. */
  | 'is silent'
  | 'is silent and fails'
  /** As long as it is held, it is not even begun. */
  | 'awaits a worker'
  /** Its worker is restarted meanwhile. */
  | 'is lost';

const RECORDINGS = join(import.meta.dirname, 'osism-recordings');

const OSISM = `#!/bin/sh
recorded() { sed -n "\${2:-1,\\$}p" "${RECORDINGS}/$1.txt"; }
# A recording, or some of its lines, for the current task.
replay() { recorded "$@" | sed -E "s/[0-9a-f]{8}-[0-9a-f-]{27}/$task/; s/nova/$role/"; }
record() { replay history | sed "s/success/$1/" >>history; }
# What Ansible prints, to its end.
play() {
  while [ -e "held/$role" ]; do sleep 0.05; done
  case $how in
  *fails)
    echo "PLAY [Apply role $role] *****"
    printf '\\033[0;31mfatal: [compute-0]: FAILED! => {"msg": "no space left"}\\033[0m\\n'
    echo 'PLAY RECAP *****'
    result=failure code=2 ;;
  'changes nothing') replay play-changes-nothing; result=success code=0 ;;
  'reaches no host') replay play-reaches-no-host; result=success code=0 ;;
  *) [ $action = pull ] || echo $task >"image-$role"
    replay play-replaces; result=success code=0 ;;
  esac
  record $result
  return $code
}
cd "$HOME/state" || exit 70
case "$1 $2" in
'get versions')
  cat versions; exit ;;
'get hosts')
  if [ "$4" = compute ] || [ "$4" = all ]; then recorded hosts; else recorded hosts | grep -v hv1; fi
  exit ;;
'get tasks')
  tasks=$(ls running)
  [ -n "$tasks" ] || { recorded tasks-none; exit; }
  recorded tasks 1,3
  for task in $tasks; do replay tasks 4 | sed "s/[[].*]/$(cat "running/$task")/"; done
  recorded tasks 5
  exit ;;
'lock status')
  if [ -e lock ]; then recorded locked; else recorded unlocked; fi >&2
  exit ;;
'apply ')
  [ ! -e lock ] || { recorded apply-locked >&2; exit 1; }
  recorded roles 1 >&2
  recorded roles '2,$'; exit ;;
'wait --output')
  task=$3
  replay wait 1 >&2
  cat "printed/$3"; exit ;;
'set vault')
  cat >vault ;;
'migrate rabbitmq3to4')
  # Older releases do not have the command.
  [ -e queues ] || exit 2
  [ "$3" != check ] || { recorded "rabbitmq-$(cat queues)" >&2; exit; } ;;
esac
echo "$*" >>told
[ "$1" = apply ] || exit 0
shift
action=deploy
while [ "\${1#-}" != "$1" ]; do
  [ "$1" = -a ] && action=$2
  shift 2
done
role=$1 how=$(cat "plays/$1" 2>/dev/null)
task=$(printf '%08d-0000-4000-8000-000000000000' "$(wc -l <told)")
replay apply 1,4 >&2
case $how in
''|fails|'changes nothing'|'reaches no host'|'only restarts')
  record started
  play; exit ;;
'is silent'*)
  record started
  echo "['kolla', '$role', ['-e kolla_action=$action']]" >"running/$task"
  { play >"printed/$task"; rm "running/$task"; } >/dev/null 2>&1 & ;;
'awaits a worker')
  play >"printed/$task" 2>/dev/null & ;;
'is lost')
  record started ;;
esac
replay apply 5,8 >&2
exit 1
`;

const DOCKER = `#!/bin/sh
cd "$HOME/state" || exit 70
# Ansible's answers from the nodes. hv1 runs every service, and hv2 none.
if [ "$2" = osism-ansible ]; then
  echo 'hv1 | CHANGED | rc=0 >>'
  for role in keystone nova cinder glance; do
    newest=$(cut -c1-8 "image-$role" 2>/dev/null || echo old)
    case $(cat "plays/$role" 2>/dev/null) in
    'reaches no host') ;;
    'only restarts') echo "\${role}_api old $newest" ;;
    *) echo "\${role}_api $newest $newest" ;;
    esac
  done
  [ ! -e down ] || { echo 'hv2 | UNREACHABLE! => {'; exit 4; }
  echo 'hv2 | CHANGED | rc=0 >>'
  exit
fi
[ "$1 $2 $3 $4" = 'exec osismclient grep -F' ] && grep -F "$5" history
`;

export class OsismManager {
  readonly sshd: Sshd;
  readonly host: Host;
  readonly #hang: () => void;

  static async start(): Promise<OsismManager> {
    return new OsismManager(await startQuickSshd());
  }

  private constructor(sshd: Sshd) {
    this.sshd = sshd;
    for (const folder of ['bin', 'state/running', 'state/printed', 'state/plays', 'state/held'])
      mkdirSync(join(sshd.dir, folder), { recursive: true });
    for (const [name, program] of Object.entries({ osism: OSISM, docker: DOCKER })) {
      writeFileSync(join(sshd.dir, 'bin', name), program);
      chmodSync(join(sshd.dir, 'bin', name), 0o755);
    }
    this.#keep('versions', readFileSync(join(RECORDINGS, 'versions.txt'), 'utf8'));
    this.configure('kolla/images.yml', '---\n');
    this.#keep('history', '');
    const hosts = sshHosts({
      user: sshd.user,
      key: sshd.userKey,
      knownHosts: [sshd.knownHosts()],
      port: sshd.port,
      addresses: { manager1: '127.0.0.1' },
    });
    const moved = (word: string) => word.replaceAll(REPOSITORY, join(sshd.dir, 'configuration'));
    this.host = { run: (argv, options) => hosts.host('manager1').run(argv.map(moved), options) };
    this.#hang = () => hosts.close();
  }

  /** All that was begun, in order, without `osism`. */
  get told(): readonly string[] {
    const path = join(this.sshd.dir, 'state/told');
    return existsSync(path) ? readFileSync(path, 'utf8').trimEnd().split('\n') : [];
  }

  /** Writes a file under `environments/` in the configuration repository; a script is made executable. */
  configure(file: string, text: string): void {
    const path = join(this.sshd.dir, 'configuration/environments', file);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text, { mode: text.startsWith('#!') ? 0o755 : 0o644 });
  }

  /** How the play of a role goes from now on; well, if left out. */
  set(role: string, play?: Play): void {
    this.#keep(`plays/${role}`, play);
  }

  /** The play of the role does not end until it is let go. */
  hold(role: string): void {
    this.#keep(`held/${role}`, '');
  }

  letGo(role: string): void {
    this.#keep(`held/${role}`, undefined);
  }

  /** A person has begun a play of the role, which runs until it is let end. */
  beginByHand(role: string): { end(): void } {
    const file = 'running/99999999-0000-4000-8000-000000000000';
    this.#keep(file, `['kolla', '${role}', ['-e kolla_action=deploy']]`);
    return { end: () => this.#keep(file, undefined) };
  }

  /** Ansible can no longer reach hv2. */
  loseNode(): void {
    this.#keep('down', '');
  }

  lock(isLocked: boolean): void {
    this.#keep('lock', isLocked ? '' : undefined);
  }

  close(): void {
    this.#hang();
    this.sshd.stop();
  }

  #keep(name: string, text: string | undefined): void {
    const path = join(this.sshd.dir, 'state', name);
    if (text === undefined) rmSync(path, { force: true });
    else writeFileSync(path, text);
  }
}

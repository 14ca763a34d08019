/**
 * An OSISM manager: a real sshd with programs `osism` and `docker` that print recorded output of the real ones. Plays
 * do nothing except record that they were started.
 */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Host } from '../../../../src/core/hosts/host.ts';
import { sshHosts } from '../../../../src/core/hosts/ssh/ssh.ts';
import { REPOSITORY } from '../../../../src/modules/osism/survey.ts';
import { withChangedWords } from '../../../support/detached-requests.ts';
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
'update docker')
  # Its script reads no password file.
  [ ! -e password ] || { echo 'ERROR! Attempting to decrypt but no vault secrets found' >&2; exit 1; } ;;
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

const DECRYPTION_FAILED = 'ERROR! Decryption failed (no vault secrets were found that could decrypt)';

/** From 10.2.0 on, it runs Ansible in a container by default, and only that gets environments/.vault_pass. */
const runSh = (hasContainer: boolean): string => `#!/bin/sh
cd "$(dirname "$0")" || exit 70
state=$HOME/state file=.vault_pass
if ${hasContainer} && [ "$SEED_CONTAINER" != false ]; then
  file=../.vault_pass
  [ $1 != docker ] || { echo 'Docker was restarted under the container' >&2; exit 1; }
fi
if [ -e $state/password ]; then
  [ -e $file ] || { echo 'ERROR! EOFError (ctrl-d) on prompt for (default)' >&2; exit 1; }
  if [ -x $file ]; then given=$(./$file); else given=$(cat $file); fi
  [ "$given" = "$(cat $state/password)" ] || { echo '${DECRYPTION_FAILED}' >&2; exit 1; }
fi
echo "run.sh $1" >>$state/told
[ $1 != manager ] || sed -i 's/9.5.0/10.0.0/; s/2024.2/2025.1/' $state/versions`;

const DOCKER = `#!/bin/sh
cd "$HOME/state" || exit 70
if [ "$1 $2 $3 $4 $5 $6 $7" = 'exec -i osism-ansible ansible-vault view --vault-password-file /bin/cat' ]; then
  [ "$(cat)" = "$(cat password)" ] || { echo '${DECRYPTION_FAILED}' >&2; exit 1; }
  exec echo 'database_password: decrypted'
fi
# Ansible's answers from the nodes. hv1 runs every service, and hv2 none.
if [ "$2" = osism-ansible ]; then
  for task; do :; done
  case $task in '{'*'}') echo '[ERROR]: Expecting property name enclosed in double quotes' >&2; exit 4 ;; esac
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
    this.install('osism', OSISM);
    this.install('docker', DOCKER);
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
    this.host = withChangedWords(hosts.host('manager1'), moved);
    this.#hang = () => hosts.close();
  }

  /** All that was begun, in order, without `osism`. */
  get told(): readonly string[] {
    const path = join(this.sshd.dir, 'state/told');
    return existsSync(path) ? readFileSync(path, 'utf8').trimEnd().split('\n') : [];
  }

  install(program: string, script: string): void {
    writeFileSync(join(this.sshd.dir, 'bin', program), script, { mode: 0o755 });
  }

  /** Writes a file under `environments/` in the configuration repository; a script is made executable. */
  configure(file: string, text: string): void {
    const path = join(this.sshd.dir, 'configuration/environments', file);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text, { mode: text.startsWith('#!') ? 0o755 : 0o644 });
  }

  /** Adds the run.sh of this release to the repository, and encrypts the secrets as OSISM's generator does. */
  prepareUpgrade(release: '10.1.0' | '10.2.0', vaultPassword: string): void {
    this.configure('manager/run.sh', runSh(release === '10.2.0'));
    for (const folder of ['.', 'manager', 'kolla'])
      this.configure(`${folder}/secrets.yml`, '$ANSIBLE_VAULT;1.1;AES256\n6162\n');
    this.#keep('password', vaultPassword);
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

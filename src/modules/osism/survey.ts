/**
 * Describes the roles and configuration of an OSISM manager. A value that could not be read is undefined, never empty.
 */

/** The configuration repository on the manager. It belongs to OSISM's operator user. */
export const REPOSITORY = '/opt/configuration';

export interface Survey {
  /** Such as `kolla-ansible 9.5.0 (2024.2)`. */
  readonly versions: readonly string[];
  readonly account: Account | undefined;
  readonly roles: readonly string[] | undefined;
  readonly repository: Repository | undefined;
  /** The tags in `images.yml`, by image. */
  readonly tags: Readonly<Record<string, string>> | undefined;
  /** Where `images.yml` has images pulled from, by image. */
  readonly sources?: Readonly<Record<string, string>> | undefined;
  /** The state of the migration, as reported by `osism migrate rabbitmq3to4 check`. */
  readonly migration: 'REQUIRED' | 'IN PROGRESS' | 'NOT required' | undefined;
  /** Only checked if a command needs the password. */
  readonly vault: VaultPassword | undefined;
}

/** `unneeded`: no secrets are encrypted. `file` is the password file at fault, relative to `environments`. */
export interface VaultPassword {
  readonly kind: (typeof VAULT_RESULTS)[number];
  readonly file?: string;
}

const VAULT_RESULTS = ['unneeded', 'accepted', 'missing', 'unreadable', 'rejected'] as const;

interface Account {
  readonly user: string;
  readonly operator: string;
  readonly maySudo: boolean;
}

interface Repository {
  /** The site's own plays, as `custom/pull-images`. */
  readonly plays: readonly string[];
  readonly settings: Readonly<Record<string, string>>;
}

/** Prints the SSH user, the owner of the repository, and `sudo` if the first has to and may act as the second. */
export const ACCOUNT_PROBE = `
user=$(id -un) && operator=$(stat -Lc %U ${REPOSITORY}) || exit
[ "$user" != "$operator" ] && sudo -n -u "$operator" true && how=sudo
echo "$user $operator $how"`;

/** Prints the site's playbooks and a few settings. It prints no secrets. */
export const REPOSITORY_PROBE = `
cd ${REPOSITORY}/environments || exit
ls */playbook-*.yml
for file in configuration.yml manager/configuration.yml infrastructure/configuration.yml kolla/configuration.yml; do
  [ ! -e $file ] || sed -nE '/^(docker_namespace|docker_registry_kolla|traefik_enable|netbox_enable|om_(rpc|notify)_vhost|om_enable_rabbitmq_quorum_queues):/p' $file || exit
  echo
done`;

/**
 * Prints a `VaultPassword`, after the manager's Ansible has tried to decrypt the secrets with each password file that
 * run.sh may use. The password is passed through a pipe, and neither it nor a secret is printed.
 */
export const VAULT_PROBE = `
cd ${REPOSITORY}/environments || exit
grep -qs ANSIBLE_VAULT secrets.yml */secrets.yml || exec echo unneeded
[ -e .vault_pass ] || exec echo missing .vault_pass
encrypted=$(for name in . manager infrastructure kolla; do grep -ls '^.ANSIBLE_VAULT' $PWD/$name/secrets.yml; done)
[ -n "$encrypted" ] || exit
for file in .vault_pass manager/.vault_pass; do
  [ -e $file ] || continue
  password=$(if [ -x $file ]; then ./$file; else cat $file; fi 2>/dev/null) && [ -n "$password" ] || exec echo unreadable $file
  error=$(printf %s "$password" |
    docker exec -i osism-ansible ansible-vault view --vault-password-file /bin/cat $encrypted 2>&1 >/dev/null) && continue
  case $error in *'Decryption failed'*) exec echo rejected $file ;; *) exit 1 ;; esac
done
echo accepted`;

export function parseVaultPassword(output: string): VaultPassword | undefined {
  const [word, file] = output.trim().split(' ');
  const kind = VAULT_RESULTS.find((result) => result === word);
  return kind && { kind, file };
}

export function parseAccount(output: string): Account | undefined {
  const [user, operator, how] = output.trim().split(' ');
  return user && operator ? { user, operator, maySudo: how === 'sudo' } : undefined;
}

/** Wraps the command in sudo to run it as the operator user, if that is both necessary and allowed. */
export function asOperator(account: Account | undefined, argv: readonly string[]): readonly string[] {
  return account?.maySudo ? ['sudo', '-n', '-H', '-u', account.operator, ...argv] : argv;
}

export function parseRepository(output: string): Repository {
  return {
    plays: [...output.matchAll(/^(\S+)\/playbook-(\S+)\.yml$/gm)].map(
      ([, folder, play]) => `${folder}/${play}`,
    ),
    settings: Object.fromEntries(parseScalars(output)),
  };
}

/** Reads the `_tag` lines of `images.yml`, or its `_image` lines. */
export function parseTags(images: string, suffix: '_tag' | '_image' = '_tag'): NonNullable<Survey['tags']> {
  const lines = parseScalars(images).filter(([key]) => key.endsWith(suffix));
  return Object.fromEntries(lines.map(([key, value]) => [key.slice(0, -suffix.length), value]));
}

export function parseMigration(output: string): Survey['migration'] {
  return (['REQUIRED', 'IN PROGRESS', 'NOT required'] as const).find((state) =>
    output.includes(`Migration is ${state}`),
  );
}

/** The OpenStack release that the manager deploys, such as `2024.2`. */
export function findOpenStackRelease({ versions }: Pick<Survey, 'versions'>): string | undefined {
  return /^kolla-ansible \S+ \((.+)\)$/m.exec(versions.join('\n'))?.[1];
}

/** Top-level `key: value` lines. Not a YAML parser, because the input is single lines of several files. */
function parseScalars(text: string): readonly (readonly [string, string])[] {
  const lines = text.matchAll(/^\uFEFF?(\w+):[ \t]*(?:"(.*?)"|'(.*?)'|([^\s#]+))/gm);
  return [...lines].map(([, key = '', ...forms]) => [key, forms.join('')]);
}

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
  /** The state of the migration, as reported by `osism migrate rabbitmq3to4 check`. */
  readonly migration: 'REQUIRED' | 'IN PROGRESS' | 'NOT required' | undefined;
}

interface Account {
  readonly user: string;
  readonly operator: string;
  readonly maySudo: boolean;
}

interface Repository {
  /** The site's own plays, as `custom/pull-images`. */
  readonly plays: readonly string[];
  readonly settings: Readonly<Record<string, string>>;
  readonly lacksVaultPassword: boolean;
}

/** Prints the SSH user, the owner of the repository, and `sudo` if the first has to and may act as the second. */
export const ACCOUNT_PROBE = `
user=$(id -un) && operator=$(stat -Lc %U ${REPOSITORY}) || exit
[ "$user" != "$operator" ] && sudo -n -u "$operator" true && how=sudo
echo "$user $operator $how"`;

/** Prints the site's playbooks, whether the vault password is missing, and a few settings. It prints no secrets. */
export const REPOSITORY_PROBE = `
cd ${REPOSITORY}/environments || exit
ls */playbook-*.yml
grep -qs ANSIBLE_VAULT secrets.yml */secrets.yml && [ ! -e .vault_pass ] && echo 'no vault password'
for file in configuration.yml manager/configuration.yml infrastructure/configuration.yml kolla/configuration.yml; do
  [ ! -e $file ] || sed -nE '/^(traefik_enable|netbox_enable|om_(rpc|notify)_vhost|om_enable_rabbitmq_quorum_queues):/p' $file || exit
  echo
done`;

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
    lacksVaultPassword: /^no vault password$/m.test(output),
  };
}

export function parseTags(images: string): NonNullable<Survey['tags']> {
  const tags = parseScalars(images).filter(([key]) => key.endsWith('_tag'));
  return Object.fromEntries(tags.map(([key, tag]) => [key.replace(/_tag$/, ''), tag]));
}

export function parseMigration(output: string): Survey['migration'] {
  return (['REQUIRED', 'IN PROGRESS', 'NOT required'] as const).find((state) =>
    output.includes(`Migration is ${state}`),
  );
}

/** The OpenStack release that the manager deploys, such as `2024.2`. */
export function findRelease({ versions }: Pick<Survey, 'versions'>): string | undefined {
  return /^kolla-ansible \S+ \((.+)\)$/m.exec(versions.join('\n'))?.[1];
}

/** Top-level `key: value` lines. Not a YAML parser, because the input is single lines of several files. */
function parseScalars(text: string): readonly (readonly [string, string])[] {
  const lines = text.matchAll(/^\uFEFF?(\w+):[ \t]*(?:"(.*?)"|'(.*?)'|([^\s#]+))/gm);
  return [...lines].map(([, key = '', ...forms]) => [key, forms.join('')]);
}

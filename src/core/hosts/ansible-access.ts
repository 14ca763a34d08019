/**
 * How to reach a host, from the connection variables of an Ansible inventory. A setting is used, or else named: in the
 * reason why the host is unusable if the way to it is unknown, and in a caveat otherwise.
 */
import { formatList } from '../../common/format.ts';
import { describeUnused, HOST_NAME, type InventoryHost } from './host-inventory.ts';
import { parseSshFlags, type SshSetting, wayOf } from './ssh/ssh-arguments.ts';

/** What the site's own configuration says about the way to a host. */
export interface SiteRoutes {
  readonly addresses?: Readonly<Record<string, string>> | undefined;
  /** The file for OpenSSH. */
  readonly config?: string | undefined;
}

export interface AnsibleVariables {
  readonly texts: InventoryHost['vars'];
  /** The variables whose values only Ansible can work out. */
  readonly opaque: ReadonlyMap<string, 'jinja' | 'vault' | 'structure'>;
}

const OPAQUE = {
  jinja: 'contains a Jinja expression, which only Ansible can evaluate',
  vault: 'is encrypted, and Ansible decrypts it only for playbooks',
  structure: 'is not a single value',
};

/** The first name that is set counts. */
const KEY_FILE = ['ansible_ssh_private_key_file', 'ansible_private_key_file'];
const FLAGS = ['ansible_ssh_args', 'ansible_ssh_common_args', 'ansible_ssh_extra_args'];

/** Ansible ignores these too if they have capitals, which nobody intends. */
const CONNECTION_VARIABLE = /^ansible_(?:ssh_\w+|host|user|port|connection)$/i;

type Access = Pick<InventoryHost, 'access' | 'unusable'>;

export function readAccess(name: string, { texts, opaque }: AnsibleVariables, site: SiteRoutes): Access {
  const connection = texts.ansible_connection ?? 'ssh';
  if (!/(ssh|smart|paramiko)$/.test(connection))
    return unusable(`the host's ansible_connection is ${connection}, but Nightshift supports only SSH`);
  const isListed = Object.hasOwn(site.addresses ?? {}, name);
  const choose = (names: readonly string[]): string =>
    names.find((one) => texts[one] || opaque.has(one)) ?? '';
  const prefixes = [
    ...(connection.includes('paramiko') ? ['ansible_paramiko'] : []),
    'ansible_ssh',
    'ansible',
  ];
  const [host = '', user = '', port = ''] = ['host', 'user', 'port'].map((key) =>
    choose(prefixes.map((prefix) => `${prefix}_${key}`)),
  );
  const keyFile = choose(KEY_FILE);

  // Without the key or an encrypted user, the site's own login is tried on the right machine.
  const needed = [
    'ansible_connection',
    host,
    port,
    ...FLAGS,
    ...(opaque.get(user) === 'jinja' ? [user] : []),
  ];
  const unknown = needed.find((one) => opaque.has(one));
  if (unknown !== undefined && !isListed)
    return unusable(
      `the host's ${unknown} ${OPAQUE[opaque.get(unknown)!]}; add its address to ssh.addresses`,
    );
  const commented = [texts[host], texts[user], texts[port]].find((value) => /\s[#;]/.test(value ?? ''));
  if (commented !== undefined)
    return unusable(
      `Ansible takes the comment in "${commented}" for part of the value; move it to a line of its own`,
    );
  if (!HOST_NAME.test(name)) return unusable('the name in the inventory is not a valid host name');

  const flags = FLAGS.map((one) => parseSshFlags(texts[one] ?? ''));
  const unreadable = FLAGS.filter((_, i) => flags[i] === undefined);
  const [leading = [], common = [], extra = []] = flags;
  const own = Object.entries({ Port: port, IdentityFile: keyFile, User: user }).flatMap(
    ([key, variable]): SshSetting[] => (texts[variable] ? [[key, texts[variable]]] : []),
  );
  // In the order in which Ansible passes them to ssh.
  const way = wayOf([...leading, ...own, ...common, ...extra]);
  if (!isListed && site.config === undefined) {
    if (unreadable.length > 0)
      return unusable(
        `the host's ${formatList(unreadable)} has an unclosed quote, or a word that is no option of ssh`,
      );
    if (way.hasOtherProxy)
      return unusable(
        "the host's ProxyCommand is more than a jump host; put it into an OpenSSH file, and name that file in ssh.config",
      );
  }
  if (way.port !== undefined && !/^\d+$/.test(way.port))
    return unusable(`the host's port, ${way.port}, is not a number`);

  const unused = [
    // A site that has written down a way of its own needs no reminder of it.
    ...way.unused.filter((setting) => setting !== '-F' || site.config === undefined),
    ...(way.hasOtherProxy && site.config === undefined ? ['ProxyCommand'] : []),
    ...unreadable,
    ...[user, keyFile].filter((one) => opaque.has(one) && !isListed),
    ...(texts.ansible_ssh_executable ? ['ansible_ssh_executable'] : []),
    ...Object.keys(texts).filter((one) => CONNECTION_VARIABLE.test(one) && one !== one.toLowerCase()),
  ];
  const address = texts[host] || undefined;
  const access = {
    address: way.address?.replaceAll('%h', address ?? name) ?? address,
    user: way.user,
    port: way.port === undefined ? undefined : Number(way.port),
    jump: way.jump,
    keyFile: way.keyFile,
    caveat: describeUnused(unused),
  };
  return { access };
}

function unusable(why: string): Access {
  return { access: {}, unusable: why };
}

/** Reads what the arguments of an `ssh` command say about the way to a host. As in OpenSSH, the first value of a setting counts. */
import { basename } from 'node:path';
import { parseArgs } from 'node:util';
import { rememberLast } from '../../../common/memoize.ts';

/** The name is that of `ssh_config` in any case, or a flag such as `-F` that has none. */
export type SshSetting = readonly [name: string, value: string];

export interface SshWay {
  readonly address?: string | undefined;
  readonly user?: string | undefined;
  readonly port?: string | undefined;
  readonly jump?: string | undefined;
  readonly keyFile?: string | undefined;
  /** A ProxyCommand does more than to lead through a jump host. */
  readonly hasOtherProxy: boolean;
  /** The names of the settings that may matter, and have no equivalent above. Never values, which may be passwords. */
  readonly unused: readonly string[];
}

const MAX_LENGTH = 4096;
/** Of a ProxyCommand within a ProxyCommand, and so on. */
const MAX_DEPTH = 4;
/** `\s` includes the no-break spaces of pasted text. */
const WORD = /\s*((?:[^\s"'\\]|\\.|"(?:[^"\\]|\\.)*"|'[^']*')+)/gsy;
const QUOTED = /\\(.)|"((?:[^"\\]|\\.)*)"|'([^']*)'/gs;

const FLAGS_WITH_VALUES = Object.fromEntries(
  Array.from('BbcDEeFIiJLlmOoPpQRSWw', (short) => [short, { type: 'string', short } as const]),
);
const NAMES_OF_FLAGS: Readonly<Record<string, string>> = {
  J: 'ProxyJump',
  l: 'User',
  p: 'Port',
  i: 'IdentityFile',
};
const USED = /^(?:HostName|User|Port|ProxyJump|ProxyCommand|IdentityFile)$/i;
/** Nightshift has its own rules for host keys, timeouts, terminals and shared connections. */
const HARMLESS = [
  /^-[aCnqTtvx]$/,
  /^(?:Control|ServerAlive|Connect|Compression|TCPKeepAlive|LogLevel|RequestTTY|BatchMode|IdentitiesOnly)/i,
  /^(?:StrictHostKeyChecking|\w*KnownHosts\w*|CheckHostIP|UpdateHostKeys|PreferredAuthentications)$/i,
  /^(?:Pubkey|Password|KbdInteractive)Authentication$/i,
];

// The hosts of a group have the same arguments, and an inventory may have thousands.
const parseFlags = rememberLast((text: string) => {
  const words = splitWords(text);
  const parsed = words && parseCommand(words);
  return parsed?.destination === undefined ? parsed?.settings : undefined;
});
const jumpOfProxy = rememberLast(jumpOfCommand);

/** Undefined if the text has an unclosed quote, or a word that is no option. */
export function parseSshFlags(text: string): readonly SshSetting[] | undefined {
  return text === '' ? [] : parseFlags(text);
}

export function wayOf(settings: readonly SshSetting[], depth = 0): SshWay {
  const first = (name: RegExp): SshSetting | undefined => settings.find(([given]) => name.test(given));
  const [address, user, port, keyFile] = [/^HostName$/i, /^User$/i, /^Port$/i, /^IdentityFile$/i].map(
    (name) => first(name)?.[1].replace(/^"(.*)"$/s, '$1'),
  );
  const [kind = '', given] = first(/^Proxy(?:Jump|Command)$/i) ?? [];
  const isCommand = /command/i.test(kind) && given !== 'none';
  const proxy = isCommand ? jumpOfProxy(given ?? '', depth) : { jump: given, unused: [] };
  const unused = settings
    .filter(([name, value]) => !USED.test(name) && value !== 'no' && !HARMLESS.some((one) => one.test(name)))
    .map(([name]) => name);
  return {
    address,
    user,
    port,
    keyFile,
    jump: proxy?.jump,
    hasOtherProxy: proxy === undefined,
    unused: [...new Set([...unused, ...(proxy?.unused ?? [])])],
  };
}

/** `ssh -W %h:%p gate` and `ssh gate nc %h %p` do what `ProxyJump gate` does. */
function jumpOfCommand(text: string, depth: number): Pick<SshWay, 'jump' | 'unused'> | undefined {
  const [program = '', ...words] = splitWords(text) ?? [];
  if (basename(program) !== 'ssh' || depth >= MAX_DEPTH) return undefined;
  const { settings, destination, command } = parseCommand(words);
  const forwards =
    settings.some(([name, value]) => name === '-W' && /^(?:%h|\[%h\]):%p$/.test(value)) ||
    /^(?:nc|ncat|netcat)(?: -[qw] ?\d+)* %h %p$/.test(command.join(' '));
  const [, login, place = ''] = /^(?:(.+)@)?([^@]+)$/.exec(destination ?? '') ?? [];
  const gate = wayOf(
    settings.filter(([name]) => name !== '-W'),
    depth + 1,
  );
  const [user, host] = [gate.user ?? login, gate.address ?? place];
  // The shell and ssh expand `$USER` and `%r` in the command.
  const isLiteral = /^[\w.@-]*$/.test(user ?? '') && /^[\w.:-]+$/.test(host) && /^\d*$/.test(gate.port ?? '');
  if (!forwards || !isLiteral || gate.hasOtherProxy) return undefined;
  const hop = `${user ? `${user}@` : ''}${host.includes(':') ? `[${host}]` : host}${gate.port ? `:${gate.port}` : ''}`;
  return {
    jump: gate.jump === undefined || gate.jump === 'none' ? hop : `${gate.jump},${hop}`,
    unused: [...gate.unused, ...(gate.keyFile ? ['a key for the jump host'] : [])],
  };
}

function parseCommand(args: string[]): { settings: SshSetting[]; destination?: string; command: string[] } {
  const { tokens } = parseArgs({ args, options: FLAGS_WITH_VALUES, strict: false, tokens: true });
  const [destination, remote] = tokens.filter((token) => token.kind === 'positional');
  const end = remote?.index ?? args.length;
  const settings = tokens.flatMap((token): SshSetting[] => {
    if (token.kind !== 'option' || token.index >= end) return [];
    const { name, rawName, value = '' } = token;
    if (rawName !== '-o') return [[(rawName.length === 2 && NAMES_OF_FLAGS[name]) || rawName, value]];
    const [, key = '-o', rest = ''] = /^\s*(\w+)\s*=?\s*(.*)$/s.exec(value) ?? [];
    return [[key, rest.trim()]];
  });
  return { settings, destination: destination?.value, command: args.slice(end) };
}

/** As a shell splits them, but without expanding anything. */
function splitWords(given: string): string[] | undefined {
  const text = given.trim();
  if (text.length > MAX_LENGTH) return undefined;
  const found = [...text.matchAll(WORD)];
  if (found.map(([whole]) => whole).join('') !== text) return undefined;
  return found.map(([, word = '']) =>
    word.replaceAll(
      QUOTED,
      (_, escaped?: string, double?: string, single?: string) =>
        escaped ?? single ?? double?.replaceAll(/\\(["\\])/g, '$1') ?? '',
    ),
  );
}

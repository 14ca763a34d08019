/** The parsers that read text from outside, each with the pieces that its inputs are made of. */
import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { DataFileError } from '../../../src/common/data-file.ts';
import { fillPlaceholders } from '../../../src/common/text/placeholders.ts';
import { matchesWildcard } from '../../../src/common/text/wildcard.ts';
import { cronFault } from '../../../src/common/time/cron.ts';
import { issuesOf, zodMessage } from '../../../src/common/validation-messages.ts';
import { parseYaml } from '../../../src/core/config/yaml.ts';
import { hostsOfAnsible } from '../../../src/core/hosts/ansible-inventory.ts';
import { HostsFileSchema, hostsOfFile } from '../../../src/core/hosts/host-inventory.ts';
import { lookupNames, parseKnownHosts, verifyHostKey } from '../../../src/core/hosts/ssh/known-hosts.ts';
import { allParts, fieldBlocks, mimeTree } from '../../../src/core/mail/mime.ts';
import {
  fillJsonText,
  fillKnown,
  isBroken,
  namesInTemplates,
  UnusableValue,
} from '../../../src/core/yaml-jobs/template.ts';
import { readAnnouncement } from '../../../src/modules/ai-factory/announcements/read-announcement.ts';
import { ArchiveRefused } from '../../../src/modules/ai-factory/bundles/archive-refused.ts';
import { mailReader } from '../../../src/modules/ai-factory/clients/announcements/read-mail.ts';
import { StrictTarChecker } from '../../../src/modules/ai-factory/clients/bundles/strict-tar.ts';
import { readChannel } from '../../../src/modules/ai-factory/clients/read-channel.ts';
import { LAYOUTS } from '../../../src/modules/patching/feeds/files/layouts/index.ts';
import { readLines } from '../../../src/modules/patching/feeds/files/lines.ts';
import { convertJobs } from '../../../src/modules/rundeck/convert-jobs.ts';
import { readExport } from '../../../src/modules/rundeck/read-export.ts';

export interface Parser {
  readonly name: string;
  /** Valid beginnings and ends, which lead the pieces between them deep into the parser. */
  readonly frames: readonly (readonly [before: string, after: string])[];
  /** `§` is replaced by a number that differs each time. */
  readonly pieces: readonly string[];
  /** Valid inputs, into which pieces are spliced. */
  readonly samples?: readonly string[];
  parse(text: string): unknown;
  /** Whether an error is a proper refusal of the input. Default: the parser never throws. */
  isRefusal?(error: Error): boolean;
}

const BARE = ['', ''] as const;
const KEY = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA';
const VALUES = new Map([['a', 'b"']]);
const MULTIPART = 'Content-Type: multipart/mixed; boundary=b\n\n';
const channel = await readChannel();
const FROM = `From: ${channel.senders[0]}\nSubject: `;
/** No name is looked up. */
const readMail = mailReader(channel, { resolve: async () => [] });

function sample(path: string): string {
  return readFileSync(new URL(`../../samples/${path}`, import.meta.url), 'latin1');
}

function tarHeader(type: string, size: number): string {
  const start = `${'name'.padEnd(124, '\0')}${size.toString(8).padStart(11, '0')}`.padEnd(156, '\0');
  return `${(start + type).padEnd(257, '\0')}ustar`.padEnd(512, '\0');
}

/** Each line is a group: its name, then its children. Every word is also a host, with the line as its variables. */
function ansibleListing(text: string): unknown {
  const lines = text.split('\n').map((line) => ({ line, words: line.split(' ', 4) }));
  const variables = (line: string) => ({ ansible_ssh_common_args: line, nightshift_tags: line });
  return {
    ...Object.fromEntries(lines.map(({ words: [name, ...children] }) => [name, { hosts: [name], children }])),
    _meta: { hostvars: Object.fromEntries(lines.map(({ line, words: [name] }) => [name, variables(line)])) },
  };
}

export const PARSERS: readonly Parser[] = [
  {
    name: 'cron',
    frames: [BARE, ['', '0 * * * *'], ['0 0 1 1 ', '']],
    pieces: ['*', '*,', ' ', '1', '0', '/', '-', ',', 'mon', '@', '9'.repeat(400), '1-5/2,'],
    parse: cronFault,
  },
  {
    name: 'MIME',
    frames: [
      BARE,
      [MULTIPART, '\n--b--'],
      ['Content-Type: multipart/mixed', '\n\n'],
      ['Content-Transfer-Encoding: quoted-printable\n\n', 'x'],
    ],
    pieces: [
      '\n',
      '\r\n',
      ' ',
      '\n ',
      '\n--b',
      '\n--b\n',
      `\n--b\n${MULTIPART}`,
      'A: b\n',
      ';',
      ';boundary=',
      '"',
      '=',
      '=41',
      '\xff',
    ],
    samples: [sample('announcements/05-digest-mime.eml')],
    parse: (text) => allParts(mimeTree(text)).map((part) => fieldBlocks(part, 100)),
  },
  {
    name: 'tar',
    frames: [BARE, [tarHeader('x', 512), tarHeader('0', 0)]],
    pieces: [
      tarHeader('0', 0),
      tarHeader('0', 5),
      tarHeader('x', 512),
      tarHeader('L', 9),
      tarHeader('g', 12),
      '\0'.repeat(512),
      '\0',
      '12 path=abc\n',
      '0 ',
      '9',
      '\x80',
    ],
    parse(text) {
      const checker = new StrictTarChecker();
      checker.push(Buffer.from(text, 'latin1'));
      checker.end();
    },
    isRefusal: (error) => error instanceof ArchiveRefused,
  },
  {
    name: 'known_hosts',
    frames: [BARE, ['', `b ${KEY}\n`]],
    pieces: [
      '*',
      '*a',
      '?',
      ',',
      '!',
      ' ',
      '\n',
      '|1|',
      '@revoked ',
      '[',
      '\\',
      `h§ ${KEY}\n`,
      `|1|AAAA|§ ${KEY}\n`,
      'AAAA',
    ],
    parse: (text) =>
      verifyHostKey(
        parseKnownHosts(text, 'known_hosts'),
        lookupNames(['a'.repeat(20)], 2222),
        Buffer.alloc(0),
      ),
    isRefusal: ({ message }) => message.endsWith('the key in this @revoked entry cannot be read'),
  },
  {
    name: 'wildcards',
    frames: [BARE],
    pieces: ['a', '-', '\n'],
    parse: (text) => matchesWildcard(text, '*a*-*b'),
  },
  {
    name: 'templates',
    frames: [BARE, ['{{', ''], ['{{ "', '" }}']],
    pieces: ['{{', '}}', '{', ' ', '"', '\\', '\\"', '{{ a }}', '"{{ a }}"', '{{ x§ }}', '{{"'],
    parse: (text) => [
      namesInTemplates(text),
      isBroken(text),
      fillKnown(text, VALUES),
      fillPlaceholders(text, { a: 'b' }),
      fillJsonText(text, VALUES),
    ],
    isRefusal: (error) => error instanceof UnusableValue,
  },
  {
    name: 'patch feeds',
    frames: [BARE, ['host,cve,package\n', '\n'], ['host,cve,package\nweb,', ',\n'], ['{"host":"', '"}\n']],
    pieces: [
      ',',
      ';',
      '"',
      ' ',
      '\n',
      'a',
      '1',
      '.',
      'CVE-2026-1',
      'CVE-2026-§ ',
      'web§,CVE-2026-1,ssl\n',
      'web,CVE-2026-§,ssl\n',
      '{',
      '[',
      '\xff\xfe',
      '"}\n{"host":"web§',
    ],
    parse: (text) =>
      readLines(Readable.from([Buffer.from(text, 'latin1')]), {
        zone: 'UTC',
        order: ['high', 'low'],
        layouts: LAYOUTS,
      }),
    isRefusal: (error) => 'retryable' in error || 'code' in error,
  },
  {
    name: 'YAML inventories',
    frames: [BARE, ['hosts:\n', ''], ['hosts:\n  a:\n    tags: [', ']\n']],
    pieces: [
      '  h§:\n',
      '  h: {}\n',
      '  h§: { port: x }\n',
      '[',
      ']',
      '{',
      '- ',
      'a, ',
      ': ',
      ' ',
      '\n',
      '\t§\n',
      '"',
      '&a ',
      '*a, ',
      '{{ a }}',
      '\u00a0',
    ],
    parse(text) {
      const yaml = parseYaml(text);
      const { data, error } = HostsFileSchema.safeParse(yaml.data, { error: zodMessage });
      return data
        ? hostsOfFile('site', data)
        : issuesOf(error)
            .slice(0, 50)
            .map(({ path }) => yaml.lineOf(path));
    },
  },
  {
    name: 'Ansible inventories',
    frames: [BARE, ['a ', '\n']],
    pieces: [
      'a',
      'b',
      ' ',
      '\n',
      'a b\nb a\n',
      'g§ a\n',
      '-J ',
      'ProxyJump=',
      '{{',
      ',',
      '__proto__',
      'constructor',
    ],
    parse: (text) => hostsOfAnsible('site', ansibleListing(text)),
  },
  {
    name: 'Rundeck exports',
    frames: [
      BARE,
      [
        '<joblist><job><name>a</name><sequence><command><exec>',
        '</exec></command></sequence></job></joblist>',
      ],
      ['- name: a\n  sequence:\n    commands:\n    - exec: |\n        x', '\n'],
      ['- name: a\n  sequence: { commands: [] }\n  nodefilters:\n    filter: |\n      x', '\n'],
    ],
    pieces: [
      ' ',
      'a',
      '"',
      "'",
      '\\',
      '$',
      '${',
      '${option.a}',
      '@option.',
      '<',
      '<a>',
      '&amp;',
      'tags: a ',
      '.*',
      '[',
      '\n',
    ],
    samples: [sample('rundeck/export.xml'), sample('rundeck/export.yaml')],
    parse: (text) => convertJobs(readExport('export', text), []),
    isRefusal: (error) => error instanceof DataFileError,
  },
  {
    name: 'announcements',
    frames: [
      [FROM, '\n\nx'],
      [`${FROM}AI Factory 2.4.0 released\n\n`, ''],
      [`${FROM}AI Factory 2.4.0 released\nContent-Type: text/html\n\n`, ''],
    ],
    pieces: [
      ' ',
      '\n',
      '> ',
      'a',
      '1.',
      '2.4.§ ',
      'Re: ',
      '[',
      '<',
      '<b>',
      '<a href="',
      '&#',
      'https://',
      'https://example.org/§.tar.gz ',
      'not ',
      '-',
      '=?utf-8?q?a?=',
      'sha256 ',
    ],
    samples: [sample('announcements/01-minor-2.4.0.eml'), sample('announcements/16-rewritten-links.eml')],
    parse: async (text) => readAnnouncement(await readMail({ raw: Buffer.from(text, 'latin1') }), channel),
  },
];

/** Rejects only if the parser has crashed: it threw something other than a refusal. */
export async function feed(parser: Parser, text: string): Promise<void> {
  try {
    await parser.parse(text);
  } catch (error) {
    if (!(error instanceof Error && parser.isRefusal?.(error))) throw error;
  }
}

export function numbered(pieces: readonly string[]): string {
  return pieces.map((piece, index) => piece.replace('§', String(index))).join('');
}

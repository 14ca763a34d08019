/** Loads, checks and renders the templates of mails to owners. Templates of the site replace the shipped ones. */

import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Liquid, LiquidError, type Template } from 'liquidjs';
import { z } from 'zod';
import { messageOf, PermanentError, readingFault } from '../../common/errors.ts';
import { formatDay, formatInstant } from '../../common/format.ts';
import { once } from '../../common/once.ts';
import { decodeText, withUnixLineEnds } from '../../common/text/decode-text.ts';
import { EXAMPLE_SITE, exampleLinks } from './mail-examples.ts';
import {
  type MailLinks,
  type MailTemplateName,
  NO_LINKS,
  type RenderedMail,
  type SiteIdentity,
  type TemplateData,
} from './owner-mail.ts';
import { MAIL_TEMPLATES, TEMPLATES } from './template-list.ts';

const KINDS = ['txt', 'html'] as const;
type TemplateKind = (typeof KINDS)[number];

/** The end of every mail. Other templates get its text as `signature`. */
const SIGNATURE = 'signature';
const UNNAMED_SITE: SiteIdentity = { team: 'cloud team', contact: '', url: '' };

const MAX_DATES = 10_000;

/** The templates that come with Nightshift. */
const OUR_TEMPLATES = join(import.meta.dirname, '../../../config/mail');

/** Template text by name and format, such as `server-list.txt`. */
type TextsByName = Readonly<Record<string, string>>;
export type TemplateTexts = Readonly<Record<'shipped' | 'own', TextsByName>>;

export interface TemplateFault {
  /** `server-list.txt.liquid` */
  readonly file: string;
  readonly line?: number;
  readonly message: string;
}

/** A template cannot be rendered; the message names the file and the line. */
class TemplateError extends PermanentError {
  override readonly name = 'TemplateError';
}

function formatFault({ file, line, message }: TemplateFault): string {
  return `${file}${line === undefined ? '' : `, line ${line}`}: ${message}`;
}

export interface Templates {
  /** Whether the site has its own version of the template. */
  isOwn(name: MailTemplateName): boolean;
  /** @throws TemplateError */
  write<Name extends MailTemplateName>(
    name: Name,
    facts: TemplateData[Name],
    links?: MailLinks,
  ): RenderedMail;
}

const readShipped = once(() => readFolder(OUR_TEMPLATES));

/**
 * Reads the site's templates, and the shipped ones behind them. @throws PermanentError for a template with an unknown
 * name, and if the folder does not exist
 */
export async function readTemplates(folder?: string): Promise<TemplateTexts> {
  return { shipped: await readShipped(), own: folder === undefined ? {} : await readFolder(folder) };
}

async function readFolder(folder: string): Promise<TextsByName> {
  const names = [...MAIL_TEMPLATES, SIGNATURE].flatMap((name) => KINDS.map((kind) => `${name}.${kind}`));
  const files = (await filesIn(folder)).filter((file) => file.endsWith('.liquid'));
  const unknown = files.find((file) => !names.includes(file.slice(0, -'.liquid'.length)));
  if (unknown !== undefined)
    throw new PermanentError(
      `${unknown} is not the name of a mail template. Valid names: ${names.map((name) => `${name}.liquid`).join(', ')}`,
    );
  const texts = files.map(async (file) => [
    file.slice(0, -'.liquid'.length),
    await readFile(join(folder, file))
      .then(decodeText)
      .then(withUnixLineEnds)
      .catch((error: unknown) => {
        throw new PermanentError(`${file} ${readingFault(error)}`);
      }),
  ]);
  return Object.fromEntries(await Promise.all(texts));
}

async function filesIn(folder: string): Promise<string[]> {
  try {
    return await readdir(folder);
  } catch (error) {
    throw new PermanentError(`the folder ${readingFault(error)}`);
  }
}

/** Checks all templates by rendering them with the examples, so that unknown names are found before a mail is due. */
export function templateFaults(texts: TemplateTexts): TemplateFault[] {
  const { has, fill } = openRenderer(texts, 'UTC');
  const senders = [
    { site: UNNAMED_SITE, links: NO_LINKS },
    { site: EXAMPLE_SITE, links: exampleLinks('https://nightshift.example.org') },
  ];
  const check = (name: string, examples: readonly object[]) =>
    KINDS.filter((kind) => has(name, kind)).flatMap((kind) => {
      try {
        const rendered = examples.flatMap((facts) =>
          senders.map((sender) => fill(name, kind, { ...facts, ...sender })),
        );
        if (kind === 'txt' && name !== SIGNATURE) rendered.forEach(splitSubject);
        return [];
      } catch (error) {
        return [faultOf(`${name}.${kind}.liquid`, error)];
      }
    });
  const examplesOf = (name: MailTemplateName) =>
    Object.values<object>(TEMPLATES[name].examples).map((facts) => ({ ...facts, signature: '' }));
  return [...MAIL_TEMPLATES.flatMap((name) => check(name, examplesOf(name))), ...check(SIGNATURE, [{}])];
}

/** Times are formatted in `zone`. */
export function openTemplates(
  texts: TemplateTexts,
  zone: string,
  site: SiteIdentity = UNNAMED_SITE,
): Templates {
  const { has, fill } = openRenderer(texts, zone);
  const replyTo = z.email().safeParse(site.contact).data;
  return {
    isOwn: (name) => KINDS.some((kind) => `${name}.${kind}` in texts.own),
    write(name, facts, links = NO_LINKS) {
      const template = TEMPLATES[name];
      const asked = { name, data: plain({ ...(template.complete?.(facts) ?? facts) }) };
      const filled = (kind: TemplateKind): string => {
        const used = (has(name, kind) ? undefined : template.fallback?.(asked.data, zone)) ?? asked;
        const data = { ...used.data, ...plain({ site, links }) };
        const signature = inTemplate(`${SIGNATURE}.${kind}`, () => fill(SIGNATURE, kind, data)).trimEnd();
        return inTemplate(`${used.name}.${kind}`, () => fill(used.name, kind, { ...data, signature }));
      };
      const text = filled('txt');
      return {
        ...inTemplate(`${name}.txt`, () => splitSubject(text)),
        html: filled('html'),
        ...(replyTo && { replyTo }),
      };
    },
  };
}

/** Names the template in any error. */
function inTemplate<T>(template: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw new TemplateError(`the mail template ${formatFault(faultOf(`${template}.liquid`, error))}`);
  }
}

/** Templates see only their data: no files, other templates or inherited properties. Unknown names are errors. */
function openRenderer({ shipped, own }: TemplateTexts, zone: string) {
  const texts = { ...shipped, ...own };
  const common = {
    strictVariables: true,
    strictFilters: true,
    ownPropertyOnly: true,
    templates: {},
    parseLimit: 100_000,
    renderLimit: 2000,
    memoryLimit: 1_000_000,
  };
  const engines: Record<TemplateKind, Liquid> = {
    txt: new Liquid(common),
    html: new Liquid({ ...common, outputEscape: 'escape' }),
  };
  const filters = {
    day: cachedFormat((at) => formatDay(at, zone)),
    instant: cachedFormat((at) => formatInstant(at, zone)),
    ...(Object.assign({}, ...MAIL_TEMPLATES.map((name) => TEMPLATES[name].filters)) as object),
  };
  for (const engine of Object.values(engines))
    for (const [name, format] of Object.entries(filters)) engine.registerFilter(name, format);
  const parsed = new Map<string, Template[]>();
  return {
    has: (name: string, kind: TemplateKind): boolean => `${name}.${kind}` in texts,
    /** `facts` are `plain`. */
    fill: (name: string, kind: TemplateKind, facts: object): string => {
      const key = `${name}.${kind}`;
      const template = parsed.getOrInsertComputed(key, () => engines[kind].parse(texts[key] ?? ''));
      return String(engines[kind].renderSync(template, facts));
    },
  };
}

/** Caches formatted dates: thousands of mails share few, and formatting is slow. */
function cachedFormat(format: (at: Date) => string): (iso: string) => string {
  const rendered = new Map<string, string>();
  return (iso) => {
    const known = rendered.get(iso) ?? format(new Date(iso));
    if (rendered.size < MAX_DATES) rendered.set(iso, known);
    return known;
  };
}

/** The first line is the subject; a blank one follows. */
function splitSubject(rendered: string): Pick<RenderedMail, 'subject' | 'text'> {
  const [first = '', blank = ''] = rendered.split('\n', 2);
  const subject = /^Subject:\s*(.+)$/.exec(first)?.[1]?.trim();
  if (subject === undefined || blank.trim() !== '')
    throw new PermanentError('the first line must be `Subject: …`, and the second line must be empty');
  return { subject, text: `${rendered.slice(first.length + blank.length + 2).trimEnd()}\n` };
}

/** Printable ASCII without spaces at either end, as nearly all texts are. */
const PLAIN = /^(?:[!-~](?:[ -~]*[!-~])?)?$/;

/**
 * Removes line breaks and control characters, so that a name cannot start a line or a header, or change the text
 * direction.
 */
function plain<T>(value: T): T {
  if (typeof value === 'string')
    return PLAIN.test(value) ? value : (value.replaceAll(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]+/gu, ' ').trim() as T);
  if (Array.isArray(value)) return value.map(plain) as T;
  if (typeof value !== 'object' || value === null) return value;
  const copy = { ...value };
  for (const key in copy) {
    const given = copy[key];
    const cleaned = plain(given);
    if (cleaned !== given) copy[key] = cleaned;
  }
  return copy;
}

function faultOf(file: string, error: unknown): TemplateFault {
  const message = messageOf(error)
    .split('\n')[0]!
    .replace(/, line:\d+, col:\d+.*$/, '');
  const line = LiquidError.is(error) ? Number(/line:(\d+)/.exec(messageOf(error))?.[1]) : Number.NaN;
  return { file, message, ...(Number.isInteger(line) && { line }) };
}

import { DataFileError, parseJson } from '../../common/data-file.ts';
import { messageOf, PermanentError } from '../../common/errors.ts';
import { UserError } from '../../common/user-error.ts';
import { issuesOf, unknownNameMessage, zodMessage } from '../../common/validation-messages.ts';
import type { Config } from '../config/read-config.ts';
import { siteIdentityOf } from '../config/site.ts';
import { exampleLinks } from './mail-examples.ts';
import { openTemplates, readTemplates } from './mail-templates.ts';
import type { MailTemplateName, RenderedMail, TemplateData } from './owner-mail.ts';
import { MAIL_TEMPLATES, TEMPLATES } from './template-list.ts';

type PreviewSettings = Pick<Config, 'mailTemplates' | 'timezone' | 'site' | 'mail'> & {
  readonly http: Pick<Config['http'], 'publicUrl'>;
};

export interface PreviewRequest {
  readonly template: string;
  /** Name of an example. Default: the template's first. */
  readonly example?: string | undefined;
  /** Data as JSON and the name of its file, instead of an example. */
  readonly facts?: { readonly text: string; readonly place: string };
}

export type Preview = RenderedMail & { readonly facts: TemplateData[MailTemplateName] };

/**
 * Renders the site's template, or the shipped one. Throws `UserError` for an unknown template or example, and
 * `DataFileError` with all errors in the data.
 */
export async function previewMail(asked: PreviewRequest, config: PreviewSettings): Promise<Preview> {
  const name = MAIL_TEMPLATES.find((each) => each === asked.template);
  if (name === undefined) throw new UserError(unknownNameMessage('mail', asked.template, MAIL_TEMPLATES));
  return renderPreview(name, factsFor(name, asked), config);
}

/** Renders a template with the given data. @throws PermanentError that names the template and its line */
export async function renderPreview<Name extends MailTemplateName>(
  name: Name,
  facts: TemplateData[Name],
  config: PreviewSettings,
): Promise<Preview> {
  const texts = await readTemplates(config.mailTemplates).catch((error: unknown) => {
    throw new PermanentError(`mailTemplates: ${messageOf(error)}`);
  });
  const templates = openTemplates(texts, config.timezone, siteIdentityOf(config));
  const hasReplyLink = TEMPLATES[name].hasReplyLink?.(facts) ?? true;
  const links = { ...exampleLinks(config.http.publicUrl), ...(!hasReplyLink && { reply: '' }) };
  return { ...templates.write(name, facts, links), facts };
}

/** The mail as an HTML page; `about`: text above it. */
export function previewPageOf({ subject, html }: RenderedMail, about: readonly string[] = []): string {
  const said = about.map((line) => `<p><em>${escaped(line)}</em></p>\n`).join('');
  const rule = said === '' ? '' : `${said}<hr>\n`;
  return `<!doctype html>\n<meta charset="utf-8">\n<title>${escaped(subject)}</title>\n${rule}${html}`;
}

function escaped(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}

function factsFor<Name extends MailTemplateName>(
  name: Name,
  { facts, example }: PreviewRequest,
): TemplateData[Name] {
  if (facts === undefined) return exampleOf(name, example);
  const parsed = TEMPLATES[name].schema.safeParse(parseJson(facts.text, facts.place), { error: zodMessage });
  if (!parsed.success) throw new DataFileError(facts.place, issuesOf(parsed.error));
  return parsed.data;
}

function exampleOf<Name extends MailTemplateName>(
  name: Name,
  wanted: string | undefined,
): TemplateData[Name] {
  const examples = TEMPLATES[name].examples;
  const key = wanted ?? Object.keys(examples)[0]!;
  if (Object.hasOwn(examples, key)) return examples[key]!;
  throw new UserError(unknownNameMessage('example', key, Object.keys(examples)));
}

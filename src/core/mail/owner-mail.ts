/** Mails to owners: how a module declares one, and how a job renders it. The wording is in Liquid templates. */

import type { z } from 'zod';

/** The data for each template, by its name. A module extends this interface next to its templates. */
export interface TemplateData {}

export type MailTemplateName = keyof TemplateData;

/** @public `mail-commands.ts` adds the prediction of the next mail. */
export interface MailTemplate<Data> {
  /** Checks data that an operator gives for a preview. */
  readonly schema: z.ZodType<Data>;
  /** Data by name that covers every branch of the shipped template. Previews show the first by default. */
  readonly examples: Readonly<Record<string, Data>>;
  /** Liquid filters that the template needs beyond `day` and `instant`. */
  readonly filters?: Readonly<Record<string, (value: never) => string>>;
  /** Adds the defaults of the fields that a site's job has left out. */
  complete?(data: Data): Data;
  /** For a template that is not shipped: what is rendered instead, unless the site has its own. */
  fallback?(data: Data, zone: string): { readonly name: MailTemplateName; readonly data: object };
  /** Whether the reader of this mail gets a link to reply. Default: true. */
  hasReplyLink?(data: Data): boolean;
}

export type MailTemplates = { readonly [Name in MailTemplateName]: MailTemplate<TemplateData[Name]> };

/** A `verify` link shows that the mail is genuine, and a `reply` link answers it. Neither works as the other. */
export type LinkPurpose = 'verify' | 'reply';

/** URLs; empty if the mail has no such link. */
export type MailLinks = Readonly<Record<LinkPurpose, string>>;

export const NO_LINKS: MailLinks = { verify: '', reply: '' };

/** Who writes to owners. */
export interface SiteIdentity {
  /** `Example Cloud team` */
  readonly team: string;
  /** Where owners get help, and a page that they already know; empty if unknown. */
  readonly contact: string;
  readonly url: string;
}

export interface RenderedMail {
  readonly subject: string;
  readonly text: string;
  readonly html: string;
  /** The site's contact, if that is an address. */
  readonly replyTo?: string;
}

/** Renders a template. Throws a permanent error that names the template and the line. */
export type RenderMail = <Name extends MailTemplateName>(
  name: Name,
  facts: TemplateData[Name],
  links?: MailLinks,
) => Promise<RenderedMail>;

declare module '../module-api/define-module.ts' {
  interface Contributions {
    /** The mails that a module writes to owners. */
    readonly mailTemplates: Partial<MailTemplates>;
  }
}

/** Responses of the console: pages under a strict security policy, and redirects that can carry a message. */
import { sign, unsign } from '@fastify/cookie';
import type { FastifyReply } from 'fastify';
import { withProgram } from '../../common/suggested-commands.ts';
import type { Config } from '../config/read-config.ts';
import { readCookie, writeCookie } from './access/cookies.ts';
import { assetPath } from './assets.ts';
import { withoutClosedLinks } from './own-pages.ts';
import { shortened } from './parts/blocks.ts';
import { bareFrame, type FormOutcome, frame } from './parts/frame.ts';
import { html } from './parts/html.ts';
import { ICON_DEFINITIONS } from './parts/icons.ts';
import { basePathOf, withQuery } from './parts/links.ts';
import type { ConsoleDownload, ConsolePage, Visit } from './visit.ts';

/** Route options. */
export const PAGE = { config: { console: 'private' }, schema: { hide: true } } as const;
export const FILTERING_PAGE = { ...PAGE, config: { ...PAGE.config, filtersJobs: true } } as const;
export const PUBLIC_PAGE = { config: { console: 'public' }, schema: { hide: true } } as const;

const HEADERS = {
  'content-type': 'text/html; charset=utf-8',
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
    "form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
  'cache-control': 'no-store',
  // With `no-referrer`, browsers would send `Origin: null` with forms.
  'referrer-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
};

/** How many logs a live page may have watched. The others are as new as its last update. */
export const MAX_WATCHED_LOGS = 20;

/** Keeps the cookie below the 4 KB that browsers accept. */
const MESSAGE_LENGTH = 600;

export function sendPage(reply: FastifyReply, visit: Visit, page: ConsolePage): FastifyReply {
  if (page.isRefusal) reply.code(422);
  const count = visit.overview.needs.length;
  const title = count === 0 ? page.title : `(${count}) ${page.title}`;
  return sendDocument(reply, visit.config, {
    ...page,
    title,
    body: frame(visit, page.body, takeMessage(reply, visit)),
  });
}

/** A browser may show it, so it has the security headers of a page. */
export function sendDownload(
  reply: FastifyReply,
  { fileName, type, content }: ConsoleDownload,
): FastifyReply {
  if (fileName !== undefined) reply.header('content-disposition', `attachment; filename="${fileName}"`);
  return reply.headers(HEADERS).type(type).send(content);
}

/** A page without navigation, which needs neither a visitor nor Redis. */
export function sendBarePage(reply: FastifyReply, config: Config, page: ConsolePage): FastifyReply {
  return sendDocument(reply, config, { ...page, body: bareFrame(page.body) });
}

/** The message is shown once, on the next page. */
export function redirect(
  reply: FastifyReply,
  config: Config,
  path: string,
  message?: FormOutcome,
): FastifyReply {
  const session = reply.request.visitor?.session;
  if (message?.text && session !== undefined) {
    const json = JSON.stringify({ ...message, text: shortened(message.text, MESSAGE_LENGTH) });
    writeCookie(reply, config, 'message', sign(Buffer.from(json).toString('base64url'), session.secret));
  }
  return reply.redirect(basePathOf(config.http.publicUrl) + path, 303);
}

function takeMessage(reply: FastifyReply, { config, visitor: { session } }: Visit): FormOutcome | undefined {
  const cookie = readCookie(reply.request, config, 'message');
  // A live update, perhaps of another tab, must not use up the message.
  if (!cookie || session === undefined || reply.request.headers['x-requested-with']) return undefined;
  writeCookie(reply, config, 'message');
  const { value } = unsign(cookie, session.secret);
  return value === null ? undefined : (JSON.parse(Buffer.from(value, 'base64url').toString()) as FormOutcome);
}

function sendDocument(
  reply: FastifyReply,
  config: Config,
  { title, body, isStatic, showsOnlyTables, growingLogs = [] }: ConsolePage,
): FastifyReply {
  const watched = showsOnlyTables
    ? { only: 'tables' }
    : { logs: growingLogs.slice(0, MAX_WATCHED_LOGS).join() };
  const { markup } = html`<!doctype html>
    <html lang="en" data-theme="${readCookie(reply.request, config, 'theme')}">
    <head>
      <meta charset="utf-8">
      <meta name="viewport" content="width=device-width, initial-scale=1, viewport-fit=cover">
      <title>${title} · Nightshift</title>
      <link rel="icon" href="${assetPath('logo.svg')}">
      <link rel="stylesheet" href="${assetPath('console.css')}">
      <script type="module" src="${assetPath('console.js')}"></script>
    </head>
    <body${!isStatic && html` data-events="${withQuery('/events', watched)}"`}>${ICON_DEFINITIONS}${body}</body>
    </html>`;
  const may = reply.request.visitor?.may ?? 'read';
  return reply.headers(HEADERS).send(forInstallation(withoutClosedLinks(may, markup), config));
}

/**
 * Adapts links and suggested commands, except in an element whose last attribute is `data-verbatim`. Values have their
 * quotes and brackets escaped, so only real markup matches.
 */
function forInstallation(markup: string, { http, program = 'nightshift' }: Config): string {
  const base = html`${basePathOf(http.publicUrl)}`.markup;
  const command = html`${program}`.markup;
  const linked =
    base === ''
      ? markup
      : markup.replaceAll(
          / (?:href|src|action|formaction|data-events)="(?=\/)/g,
          (attribute) => attribute + base,
        );
  return command === 'nightshift'
    ? linked
    : linked.replaceAll(/(?<! data-verbatim)>[^<]+/g, (text) => withProgram(text, command));
}

/**
 * Turns the tokens of a page into markup. It uses the console's `html` template instead of marked's renderer, so every
 * text is escaped, HTML in a page is shown as text, and tables fold on a phone like all others. Examples are `data-verbatim`,
 * so that they begin with `nightshift` however the daemon was started.
 */
import { posix } from 'node:path';
import type { Token, Tokens } from 'marked';
import { link, table } from '../parts/blocks.ts';
import { type HtmlContent, html } from '../parts/html.ts';
import { isComment, knownTokens, type ManualPage, type ManualSection, plainText } from './parse-page.ts';
import { manualPath } from './places.ts';

/** The files that the console serves, by their paths from the root of the project. */
type ServedFiles = Pick<ReadonlySet<string>, 'has'>;

interface Origin {
  readonly file: string;
  readonly served: ServedFiles;
}

/** Everything below the title. */
export function renderPage({ file, sections }: ManualPage, served: ServedFiles): HtmlContent {
  const origin = { file, served };
  return sections.map((section, i) => [
    i > 0 && renderHeading(section, origin),
    render(section.blocks, origin),
  ]);
}

function renderHeading({ heading, title, anchor }: ManualSection, origin: Origin): HtmlContent {
  const level = Math.max(2, heading.depth);
  const permalink = html`<a class="permalink" href="#${anchor}" aria-label="Link to ${title}">#</a>`;
  return html`<h${level} id="${anchor}" data-verbatim>${render(heading.tokens, origin)}${permalink}</h${level}>`;
}

function render(tokens: readonly Token[], origin: Origin): HtmlContent {
  const inner = ({ tokens: children }: { tokens: Token[] }): HtmlContent => render(children, origin);
  return knownTokens(tokens).map((token): HtmlContent => {
    switch (token.type) {
      case 'paragraph':
        return html`<p>${inner(token)}</p>`;
      case 'blockquote':
        return html`<blockquote>${inner(token)}</blockquote>`;
      case 'code':
        return html`<pre tabindex="0"><code data-verbatim>${token.text}</code></pre>`;
      case 'list':
        return token.ordered
          ? html`<ol start="${token.start}">${render(token.items, origin)}</ol>`
          : html`<ul>${render(token.items, origin)}</ul>`;
      case 'list_item':
        return html`<li>${inner(token)}</li>`;
      case 'table':
        return table(
          token.header.map((cell) => plainText(cell.tokens)),
          token.rows.map((row) => row.map((cell) => cell.text !== '' && inner(cell))),
        );
      case 'strong':
        return html`<strong>${inner(token)}</strong>`;
      case 'em':
        return html`<em>${inner(token)}</em>`;
      case 'codespan':
        return html`<code data-verbatim>${token.text}</code>`;
      case 'link':
        return renderLink(token, origin);
      case 'image':
        return renderImage(token, origin);
      case 'text':
        return token.tokens ? render(token.tokens, origin) : token.text;
      case 'escape':
        return token.text;
      case 'br':
        return html`<br>`;
      case 'hr':
        return html`<hr>`;
      case 'def':
      case 'space':
        return undefined;
      case 'checkbox':
      case 'del':
      case 'heading':
      case 'html':
        return !isComment(token) && token.raw;
    }
  });
}

/** A link to a file that the console does not serve becomes the path of that file. */
function renderLink({ href, tokens, autolink }: Tokens.Link, origin: Origin): HtmlContent {
  const label = render(tokens, origin);
  // Bare addresses are examples, such as https://nightshift.example.org.
  if (autolink) return label;
  if (/^https?:\/\//.test(href)) return html`<a href="${href}" rel="noreferrer">${label}</a>`;
  if (href.startsWith('#')) return link(href, label);
  const [path = '', anchor] = href.split('#');
  const file = resolveFile(path, origin);
  if (file === undefined) return label;
  if (origin.served.has(file)) return link(manualPath(anchor ? `${file}#${anchor}` : file), label);
  const isNamed = file.endsWith(plainText(tokens).replace(/\/$/, ''));
  return isNamed ? html`<code>${file}</code>` : html`${label} (<code>${file}</code>)`;
}

/** The security policy allows no image from elsewhere, so such an image becomes its description. */
function renderImage({ href, text }: Tokens.Image, origin: Origin): HtmlContent {
  const file = resolveFile(href, origin);
  if (file === undefined || !origin.served.has(file)) return text;
  return link(manualPath(file), html`<img src="${manualPath(file)}" alt="${text}">`);
}

/** The path from the root of the project, if `path` is relative and stays within the project. */
function resolveFile(path: string, { file }: Origin): string | undefined {
  if (!/^[\w.][\w./-]*$/.test(path)) return undefined;
  const resolved = posix.join(posix.dirname(file), path).replace(/\/$/, '');
  return resolved.startsWith('..') ? undefined : resolved;
}

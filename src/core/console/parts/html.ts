/**
 * HTML from tagged templates, with every value escaped. Used instead of a template language so that the compiler checks
 * each field that a page reads. Attribute values must be written in double quotes.
 */
import { stripControlChars } from '../../../common/text/strip-control-chars.ts';

/** Markup that is safe to send. Only `html` creates it. */
class Markup {
  readonly markup: string;
  constructor(markup: string) {
    this.markup = markup;
  }
}

export type Html = Markup;
/** `false`, `null` and `undefined` give nothing, so that `${condition && html`…`}` works. */
export type HtmlContent = Html | string | number | false | null | undefined | readonly HtmlContent[];

/** Each template is the same object at every call. */
const unindented = new WeakMap<TemplateStringsArray, readonly string[]>();
/** Printable ASCII that needs no escaping, as most values are. */
const PLAIN = /^[\w .,:/~@()-]*$/;

export function html(literals: TemplateStringsArray, ...values: readonly HtmlContent[]): Html {
  const parts = unindented.getOrInsertComputed(literals, () =>
    literals.map((literal) => literal.replaceAll(/\n +/g, '\n')),
  );
  return new Markup(parts.reduce((markup, part, i) => markup + part + render(values[i]), ''));
}

function render(value: HtmlContent): string {
  if (value === false || value === null || value === undefined) return '';
  if (value instanceof Markup) return value.markup;
  if (typeof value === 'object') return value.map(render).join('');
  if (typeof value === 'number' || PLAIN.test(value)) return String(value);
  return value
    .replaceAll(/[^\n\t]+/g, stripControlChars)
    .replaceAll(/[&<>"']/g, (sign) => `&#${sign.charCodeAt(0)};`);
}

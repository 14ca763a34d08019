/**
 * HTML from tagged templates, with every value escaped. Used instead of a template language so that the compiler checks
 * each field that a page reads. Attribute values must be written in double quotes.
 */
import { stripControlChars } from '../../../common/strip-control-chars.ts';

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

export function html(literals: TemplateStringsArray, ...values: readonly HtmlContent[]): Html {
  return new Markup(
    literals.map((literal, i) => literal.replaceAll(/\n +/g, '\n') + render(values[i])).join(''),
  );
}

function render(value: HtmlContent): string {
  if (value === false || value === null || value === undefined) return '';
  if (value instanceof Markup) return value.markup;
  if (typeof value === 'object') return value.map(render).join('');
  return String(value)
    .replaceAll(/[^\n\t]+/g, stripControlChars)
    .replaceAll(/[&<>"']/g, (sign) => `&#${sign.charCodeAt(0)};`);
}

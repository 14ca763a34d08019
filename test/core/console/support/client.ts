/** A client that uses the console like a browser without JavaScript: it keeps cookies, follows redirects and fills in forms. */
import { DomUtils, parseDocument } from 'htmlparser2';

type Fields = Readonly<Record<string, string>>;

export interface FetchedPage {
  readonly status: number;
  readonly path: string;
  readonly headers: Headers;
  readonly html: string;
  readonly text: string;
  /** Follows the first link with this text. */
  follow(label: string): Promise<FetchedPage>;
  /** Submits the form that has this button. */
  press(label: string, fields?: Fields, headers?: Fields): Promise<FetchedPage>;
}

export class ConsoleClient {
  readonly cookies = new Map<string, string>();
  readonly #url: string;

  constructor(url: string) {
    this.#url = url;
  }

  static async signedIn(url: string, token: string): Promise<ConsoleClient> {
    const client = new ConsoleClient(url);
    await client.open('/sign-in', { token });
    return client;
  }

  get cookie(): string {
    return [...this.cookies].map((pair) => pair.join('=')).join('; ');
  }

  /** With `form`, a POST. */
  async open(path: string, form?: Fields, extra: Fields = {}): Promise<FetchedPage> {
    const response = await fetch(this.#url + path, {
      redirect: 'manual',
      headers: { accept: 'text/html', origin: this.#url, cookie: this.cookie, ...extra },
      ...(form && { method: 'POST', body: new URLSearchParams(form) }),
    });
    const { status, headers } = response;
    for (const [name = '', value = ''] of headers.getSetCookie().map((line) => line.split(/[=;]/)))
      this.cookies.set(name, value);
    const html = await response.text();
    if (status === 303) return this.open(headers.get('location')!);

    const document = parseDocument(html);
    const text = DomUtils.textContent(document).replaceAll(/\s+/g, ' ');
    const all = (tag: string, within: Parameters<typeof DomUtils.getElementsByTagName>[1] = document) =>
      DomUtils.getElementsByTagName(tag, within);
    const missing = (label: string): never => {
      throw new Error(`${path} has no "${label}": ${text}`);
    };
    return {
      status,
      path,
      headers,
      html,
      text,
      follow: (label) =>
        this.open(
          (all('a').find((one) => DomUtils.textContent(one) === label) ?? missing(label)).attribs.href!,
        ),
      press: (label, fields, sent) => {
        const button = all('button').find((one) => DomUtils.textContent(one) === label) ?? missing(label);
        const { form: id, name, value = '' } = button.attribs;
        const found = all('form').find((one) =>
          id === undefined ? all('button', one).includes(button) : one.attribs.id === id,
        )!;
        const inputs = all('input', found)
          .map(({ attribs }) => attribs)
          .filter((input) => !['radio', 'checkbox'].includes(input.type ?? '') || 'checked' in input)
          .map((input) => [input.name ?? '', input.value ?? '']);
        const selects = all('select', found).map((select) => {
          const options = all('option', select).map(({ attribs }) => attribs);
          return [select.attribs.name, (options.find((option) => 'selected' in option) ?? options[0])?.value];
        });
        const entries = Object.fromEntries([
          ...inputs,
          ...selects,
          ...(name ? [[name, value]] : []),
        ]) as Fields;
        const action = button.attribs.formaction ?? found.attribs.action!;
        const values = { ...entries, ...fields };
        return found.attribs.method === 'post'
          ? this.open(action, values, sent)
          : this.open(`${action.replace(/#.*/, '')}?${new URLSearchParams(values).toString()}`);
      },
    };
  }
}

/** Which parts of a secret are masked when they appear without the rest of it. */

/** Shorter secrets would match by chance in many lines. */
export const MIN_SECRET_LENGTH = 4;

/** Names of fields whose values are always masked. A bare `key` is not, as steps and tables use it. */
export const SECRET_NAME =
  /(password|passwd|passphrase|adminpass|secret|token|authorization|cookie|credential|(private|api|access)[-_]?key)s?$/i;

/** Shorter values in a file of settings are mostly names, such as that of a region, which logs need. */
const LONG_VALUE_LENGTH = 12;
const SETTING = /^\s{0,40}(?:export )?["']?([\w.-]{1,80})["']?\s{0,80}(?:=|:(?!\/\/))(.*)$/;
const JSON_FIELD = /"([\w.-]{1,80})": ?("[^"]*")/g;
const PUNCTUATION = /^[\s{}[\](),;#=*-]*$/;
/** Only a word counts as a key, because a file may also list settings under tokens. */
const BARE_KEY = /^(?:- )?"?[a-z][a-z_-]{0,19}"? ?:[\s{}[\],|>-]*$/i;
const KEYWORD = /^(?:null|true|false),?$/;

interface Setting {
  readonly name: string;
  readonly value: string;
}

/** The whole secret, its confidential parts, and every long value in a file of settings, which may be confidential too. */
export function partsOf(secret: string): string[] {
  const longValues = settingsIn(secret)
    .filter(isLong)
    .map(({ value }) => value);
  return [secret, ...confidentialPartsOf(secret), ...longValues].filter(canBeMasked);
}

/** The lines of a key, the password in a URL, and the value of a setting that has a secret's name or is the only one. */
export function confidentialPartsOf(secret: string): string[] {
  const password = unescape(URL.parse(secret)?.password ?? '');
  const settings = settingsIn(secret);
  const hasOneSetting = new Set(settings.map(({ name }) => name)).size === 1;
  const values = settings
    .filter((setting) => SECRET_NAME.test(setting.name) || (hasOneSetting && isLong(setting)))
    .map(({ value }) => value)
    .filter((value) => !KEYWORD.test(value));
  return [...confidentialLinesOf(secret), password, ...values].filter(canBeMasked);
}

/** Leaves out the structure of a file, such as `  },` and `clouds:`, which ordinary output has too. */
function confidentialLinesOf(secret: string): string[] {
  const lines = linesOf(secret).filter((line) => line !== '');
  if (lines.length === 1) return lines;
  const isNested = lines.some((line) => /^\s+\S/.test(line));
  return lines.filter((line) => !PUNCTUATION.test(line) && !(isNested && BARE_KEY.test(line.trim())));
}

/** Reads lines such as `OS_PASSWORD=…` or `"token": "…",`. */
function settingsIn(secret: string): Setting[] {
  const matches = linesOf(secret).flatMap((line) => [SETTING.exec(line), ...line.matchAll(JSON_FIELD)]);
  const ofLines = matches
    .filter((match) => match !== null)
    .flatMap(([, name = '', rest = '']) =>
      // What looks like a comment may be part of the value.
      [rest, rest.replace(/\s#.*/, '')].map((value) => ({
        name,
        value: value.trim().replace(/^(["'])(.*)\1[,;]?$/, '$2'),
      })),
    );
  return [...ofLines, ...settingsInJson(secret)];
}

/** Only a parser finds the items of a list, and the text behind escapes. */
function settingsInJson(secret: string): Setting[] {
  const settings: Setting[] = [];
  try {
    JSON.parse(secret, function collect(this: unknown, name: string, field: unknown): unknown {
      for (const value of Array.isArray(this) ? [] : [field].flat())
        if (typeof value === 'string' || typeof value === 'number')
          settings.push({ name, value: `${value}` });
      return field;
    });
  } catch {
    // Most secrets are not JSON.
  }
  return settings.flatMap(({ name, value }) => linesOf(value).map((line) => ({ name, value: line })));
}

function linesOf(secret: string): string[] {
  return secret.split(/\r?\n/);
}

function isLong({ value }: Setting): boolean {
  return value.length >= LONG_VALUE_LENGTH;
}

function canBeMasked(part: string): boolean {
  return part.length >= MIN_SECRET_LENGTH;
}

/** Unlike decodeURIComponent, leaves invalid percent signs unchanged. */
function unescape(text: string): string {
  return text.replace(/(%[0-9a-f]{2})+/gi, (codes) =>
    Buffer.from(codes.replaceAll('%', ''), 'hex').toString(),
  );
}

/** Lenient access to a mapping in an export. It tracks which keys were read, so that no setting is dropped silently. */

import { isMapping } from '../../common/is-mapping.ts';

export class Fields {
  readonly path: string;
  readonly #data: Readonly<Record<string, unknown>>;
  readonly #read = new Set<string>();
  readonly #children = new Map<string, Fields[]>();

  constructor(data: unknown, path = '') {
    this.#data = isMapping(data) ? data : {};
    this.path = path;
  }

  /** The keys that have a value. */
  get keys(): string[] {
    return Object.keys(this.#data).filter((key) => !isEmpty(this.#data[key]));
  }

  /** Undefined if it is missing, empty or not a scalar. */
  text(key: string): string | undefined {
    const value = this.#data[key];
    if (typeof value !== 'string') return undefined;
    this.#read.add(key);
    return value === '' ? undefined : value;
  }

  flag(key: string): boolean | undefined {
    const value = this.text(key);
    return value === undefined ? undefined : /^(true|yes|on)$/i.test(value);
  }

  /** A list of scalars, or a scalar with separators. */
  texts(key: string, separator = ','): string[] {
    const value = this.#data[key];
    if (Array.isArray(value)) this.ignore(key);
    const items = Array.isArray(value) ? value.map(String) : (this.text(key)?.split(separator) ?? []);
    return items.map((item) => item.trim()).filter((item) => item !== '');
  }

  /** Empty if it is missing or not a mapping. */
  child(key: string): Fields {
    return isMapping(this.#data[key]) ? this.children(key)[0]! : new Fields({}, this.#pathOf(key));
  }

  /** The items of a list, or a single mapping. */
  children(key: string): Fields[] {
    const [value, path] = [this.#data[key], this.#pathOf(key)];
    if (typeof value !== 'object' || value === null) return [];
    return this.#children.getOrInsertComputed(key, () =>
      Array.isArray(value)
        ? value.map((item, i) => new Fields(item, `${path}[${i}]`))
        : [new Fields(value, path)],
    );
  }

  /** A copy with other values, of which nothing has been read yet. */
  with(changes: Readonly<Record<string, unknown>>): Fields {
    return new Fields({ ...this.#data, ...changes }, this.path);
  }

  ignore(...keys: readonly string[]): void {
    for (const key of keys) this.#read.add(key);
  }

  /** Paths of the values that were neither read nor ignored. */
  unread(): string[] {
    return this.keys
      .filter((key) => !this.#read.has(key))
      .flatMap((key) => this.#children.get(key)?.flatMap((child) => child.unread()) ?? [this.#pathOf(key)]);
  }

  #pathOf(key: string): string {
    return this.path === '' ? key : `${this.path}.${key}`;
  }
}

function isEmpty(value: unknown): boolean {
  return (
    value === undefined ||
    value === null ||
    value === '' ||
    (typeof value === 'object' && Object.values(value).every(isEmpty))
  );
}

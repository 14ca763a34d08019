/** Formats names of servers and other objects for people, and sorts names. */

/** The name of a server and the beginning of its id: `gpu-a 3f2a…`. */
export function serverName({ name, id }: { readonly name: string; readonly id: string }): string {
  return `${name} ${id.slice(0, 4)}…`;
}

let naturalOrder: Intl.Collator | undefined;

/** Natural sort order: hv2 before hv10. */
export function byName(a: string, b: string): number {
  return (naturalOrder ??= new Intl.Collator('en', { numeric: true })).compare(a, b);
}

/** A name from outside as a single line, without control and formatting characters, truncated. */
export function plainName(text: string, longest = 80): string {
  if (text.length <= longest && /^[!-~]*$/.test(text)) return text;
  const line = text
    .slice(0, 4 * longest)
    .toWellFormed()
    .replaceAll(/[\p{Cc}\p{Cf}\s]+/gu, ' ')
    .trim();
  return line.length > longest ? `${line.slice(0, longest).toWellFormed()}…` : line;
}

/** `hv11` for `hv11.example.org`, as people write it. */
export function shortName(hypervisor: string): string {
  const dot = hypervisor.indexOf('.');
  return dot === -1 ? hypervisor : hypervisor.slice(0, dot);
}

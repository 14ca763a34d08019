/** A site may update its hosts with commands of its own, instead of the option `install`. */

interface UpdateCommands {
  readonly update?: string;
  /** These run before the update, for example to select a snapshot of the repositories. */
  readonly before?: readonly unknown[];
}

export function hasOwnUpdateCommands({ update, before = [] }: UpdateCommands): boolean {
  return update !== undefined || before.length > 0;
}

export function installsUpdates(rules: UpdateCommands & { readonly install?: unknown }): boolean {
  return rules.install !== undefined || hasOwnUpdateCommands(rules);
}

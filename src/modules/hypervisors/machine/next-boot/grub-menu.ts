/** Finds the kernel that GRUB starts when nobody touches its menu, from grub.cfg and its environment block. */

interface Entry {
  /** Its title and, if it has one, its id. GRUB selects an entry by either. */
  readonly names: readonly string[];
  /** The path in its `linux` command. */
  image?: string;
  /** Only a submenu has entries. */
  readonly entries: Entry[];
}

/** The variables of `grubenv`, which `grub-set-default` and `grub-reboot` write. */
export type GrubEnvironment = ReadonlyMap<string, string>;

/** An extended regular expression for the lines of grub.cfg that `defaultImage` reads. */
export const MENU_LINES = '[{}]|default=|linux|blscfg';

/** The path of the kernel image in the default entry; undefined if that entry does not load Linux. */
export function defaultImage(config: readonly string[], environment: GrubEnvironment): string | undefined {
  const { menu, selections } = parseMenu(config);
  // A configuration without a menu loads its kernel directly.
  if (menu.entries.length === 0) return menu.image;

  // `grub-reboot` selects an entry for one boot. The usual selection may be a variable such as `saved_entry`.
  const once = selections.includes('${next_entry}') ? environment.get('next_entry') : undefined;
  const usual = selections.findLast((selection) => selection !== '${next_entry}') ?? '';
  const expanded = usual.replace(/^\$\{?(\w+)\}?$/, (_, name: string) => environment.get(name) ?? '');
  const path = splitSelection(once || expanded);

  let entry = menu;
  while (entry.entries.length > 0) entry = select(entry.entries, path.shift() ?? '');
  return entry.image;
}

/** Splits a selection such as `1>2` into one part for each level of the menu. `>>` stands for a literal `>`. */
export function splitSelection(selection: string): string[] {
  return selection.split(/(?<!>)>(?!>)/).map((part) => part.replaceAll('>>', '>'));
}

/** GRUB takes the first entry when the selected one does not exist. */
function select(entries: readonly Entry[], part: string): Entry {
  const selected = /^\d+$/.test(part)
    ? entries[Number(part)]
    : entries.find(({ names }) => names.includes(part));
  return selected ?? entries[0]!;
}

/** Expects one command on each line, as grub-mkconfig writes them. Conditions are not evaluated. */
function parseMenu(config: readonly string[]): { menu: Entry; selections: string[] } {
  const menu: Entry = { names: [], entries: [] };
  const selections: string[] = [];
  const openBlocks = [menu];
  for (const line of config) {
    const [command = '', first = '', ...rest] = splitGrubWords(line);
    const current = openBlocks.at(-1) ?? menu;
    if (command === 'menuentry' || command === 'submenu') {
      const entry = { names: [first, ...findIds(rest)], entries: [] };
      current.entries.push(entry);
      if (rest.at(-1) !== '}') openBlocks.push(entry);
    } else if (command === 'function') openBlocks.push({ names: [], entries: [] });
    else if (command === '}') openBlocks.pop();
    else if (/^linux(?:16|efi)?$/.test(command)) current.image ??= first;
    else if (command === 'set' && first.startsWith('default=') && current === menu)
      selections.push(first.slice('default='.length));
  }
  return { menu, selections };
}

function findIds(options: readonly string[]): string[] {
  return options.flatMap((option, place) => {
    if (option.startsWith('--id=')) return [option.slice('--id='.length)];
    return option === '--id' || option === '$menuentry_id_option' ? options.slice(place + 1, place + 2) : [];
  });
}

/** The words of a line in the syntax of GRUB or of a shell, without their quotes and without a comment. */
export function splitGrubWords(line: string): string[] {
  const words: readonly string[] = line.match(/(?:'[^']*'|"[^"]*"|\\.|[^\s'"\\])+/g) ?? [];
  const comment = words.findIndex((word) => word.startsWith('#'));
  return (comment === -1 ? words : words.slice(0, comment)).map((word) =>
    word.replaceAll(/'([^']*)'|"([^"]*)"|\\(.)/g, '$1$2$3'),
  );
}

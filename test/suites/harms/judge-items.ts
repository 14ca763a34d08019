/** The morning after a story: its one cause is one item, and each command of that item is accepted as printed. */
import { splitCommand } from '../promises/people/operators.ts';
import type { Site } from '../promises/site/site.ts';
import { type Status, textOf } from '../promises/views.ts';

/** It changes the site, so call it last. */
export async function judgeItems(site: Site): Promise<string[]> {
  const { sections } = await site.readJson<Status>('/status');
  const items = sections.flatMap(({ key, items: all = [] }) => (key === 'needs' ? all.map(textOf) : []));
  const faults = items.slice(1).map((item) => `a further item: ${item.replaceAll('\n', ' ').slice(0, 300)}`);
  // The second way comes first, because the first one would make it needless.
  for (const command of (items[0]?.match(/^nightshift .*/gm) ?? []).toReversed()) {
    const words = splitCommand(command).slice(1);
    // This command follows a run, which needs the simulated time to pass.
    const isAccepted = await (words[0] === 'go-back'
      ? site.ask('POST', `/kernels/${words[1]}/go-back`)
      : site.type(words));
    if (!isAccepted) faults.push(`"${command}" was refused`);
  }
  return faults;
}

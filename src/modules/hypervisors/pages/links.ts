/** Links to hypervisors, servers and nights. */
import { shortName } from '../../../common/names.ts';
import { link } from '../../../core/console/parts/blocks.ts';
import type { Html, HtmlContent } from '../../../core/console/parts/html.ts';
import { pathTo } from '../../../core/console/parts/links.ts';
import { nightTitle } from '../campaign/reports/night-summary.ts';

export function hypervisorLink(name: string): Html {
  return link(pathTo('hypervisors', name), shortName(name));
}

/** The first `shown` names, and how many more there are. */
export function hypervisorLinks(names: readonly string[], shown = 8): HtmlContent {
  return [
    names.slice(0, shown).map((name, i) => [i > 0 && ', ', hypervisorLink(name)]),
    names.length > shown && ` and ${names.length - shown} more`,
  ];
}

export function serverLink({ id, name }: { readonly id: string; readonly name: string }): Html {
  return link(pathTo('servers', id), name || id);
}

export function nightLink(date: string): Html {
  return link(pathTo('nights', date), nightTitle(date));
}

/** The part of the console that is open to a permission that names jobs. */
import type { Permission } from '../config/access.ts';
import { jobOfRoute, mayRead, readsEverything } from '../http/permissions.ts';
import { MANUAL_PATH } from './manual/places.ts';

/** These read only through the visit, which has the visitor's jobs and no others. */
const FILTERING_PAGES: ReadonlySet<string> = new Set([
  '/',
  '/needs',
  '/runs',
  '/runs.csv',
  '/jobs',
  '/activity',
  '/activity.csv',
  '/search',
  '/settings',
  '/more',
]);

/** The pages of one job or run need no rule, because their path names the job. */
export function pageFilters(path: string): boolean {
  return FILTERING_PAGES.has(path) || `${path}/`.startsWith(`${MANUAL_PATH}/`);
}

/** Whether a link within the console leads to a page that this permission may open. */
function mayFollow(may: Permission, href: string): boolean {
  const [path = ''] = href.split(/[?#]/, 1);
  const [, section, name] = path.split('/');
  // Buttons for forms appear only with the permission for them.
  if (readsEverything(may) || pageFilters(path) || section === 'do' || section === 'sign-in') return true;
  return mayRead(may, jobOfRoute(section === 'runs' ? '/runs/:id' : `/${section}/:name`, { id: name, name }));
}

/** Turns the other links into text. Reports and notes of any job may link to any page. */
export function withoutClosedLinks(may: Permission, markup: string): string {
  if (readsEverything(may)) return markup;
  return markup.replaceAll(
    /<a (?:class="([^"]*)" )?href="(\/[^"]*)"[^>]*>(.*?)<\/a>/gs,
    (anchor, classes: string | undefined, href: string, label: string) => {
      if (mayFollow(may, href)) return anchor;
      return classes?.includes('button') ? '' : label;
    },
  );
}

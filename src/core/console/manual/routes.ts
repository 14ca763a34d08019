/** The routes of the manual. Its libraries and its text are loaded by the first request, so an idle daemon has neither. */
import type { HtmlContent } from '../parts/html.ts';
import type { PageHandler } from '../visit.ts';
import { MANUAL_PATH } from './places.ts';

const showManual: PageHandler = async (visit) => (await import('./views.ts')).showManual(visit);

export async function searchManual(text: string): Promise<HtmlContent> {
  return (await import('./views.ts')).manualCard(text);
}

export const MANUAL_PAGES: Readonly<Record<string, PageHandler>> = {
  [MANUAL_PATH]: showManual,
  [`${MANUAL_PATH}/:name`]: showManual,
  [`${MANUAL_PATH}/:folder/:name`]: showManual,
};

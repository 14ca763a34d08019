/** Reads all pages of a list from Nova or Neutron. */
import { z } from 'zod';
import { OpenStackError } from './error.ts';
import { formatCall, type ServiceCall, type Session } from './session.ts';

export interface List<T> {
  /** Key of the list in the response. The link to the next page is under this key plus `_links`. */
  readonly key: string;
  readonly row: z.ZodType<T>;
}

const Link = z.object({ rel: z.string(), href: z.string() });
type PageSchema = z.ZodType<Record<string, unknown>>;
const pageSchemas = new WeakMap<z.ZodType, Map<string, PageSchema>>();

/** Cached, because zod compiles every new schema, which takes longer than checking a short list. */
function pageSchema(key: string, row: z.ZodType): PageSchema {
  const byKey = pageSchemas.get(row) ?? new Map<string, PageSchema>();
  const page =
    byKey.get(key) ?? z.object({ [key]: z.array(row), [`${key}_links`]: z.array(Link).optional() });
  pageSchemas.set(row, byKey.set(key, page));
  return page;
}

/**
 * All rows. Adds no limit, because Nova returns the servers of a silent cell only if there is neither a limit nor a
 * filter.
 */
export async function readPages<T>(session: Session, call: ServiceCall, list: List<T>): Promise<T[]> {
  return (await Array.fromAsync(eachPage(session, call, list))).flat();
}

/** Like `readPages`, for lists that are too long to keep. */
export async function* eachPage<T>(
  session: Session,
  call: ServiceCall,
  { key, row }: List<T>,
): AsyncGenerator<T[]> {
  const Page = pageSchema(key, row);
  const seen = new Set<string>();
  let query = call.query;
  for (;;) {
    const page = await session({ ...call, ...(query && { query }) }, Page);
    yield page[key] as T[];
    const links = page[`${key}_links`] as z.infer<typeof Link>[] | undefined;
    const next = links?.find((link) => link.rel === 'next');
    if (next === undefined) return;
    // Use only the marker: the link's host may not be reachable from here.
    const marker = URL.parse(next.href, 'http://service')?.searchParams.get('marker');
    if (!marker || seen.has(marker))
      throw new OpenStackError(`${formatCall(call)} returned an invalid link to the next page`, {
        retryable: false,
      });
    seen.add(marker);
    query = { ...call.query, marker };
  }
}

/** The text that a reader of a mail sees, in the shapes that mailing lists give it. */
import { readHtml } from '../../../../common/text/html-to-text.ts';
import { allParts, type MimePart, mimeTree, type PartBudget } from '../../../../core/mail/mime.ts';
import { decodeHead, decodeTextPart } from './decode-part.ts';

/** See `AnnouncementMail`. */
export interface ShownText {
  readonly text: string;
  readonly html: string;
  readonly body: string;
}

/** Characters of text. Searching them blocks the daemon's event loop. */
export const MOST_CHARACTERS = 4 * 1024 * 1024;

export function isShownText(part: MimePart): boolean {
  return (part.type === 'text/plain' || part.type === 'text/html') && isInline(part);
}

/** A list adds its header and footer as parts of their own, so only the parts of an alternative replace each other. */
export async function readShownText(tree: MimePart): Promise<ShownText> {
  const leaves = allParts(tree).filter(isShownText);
  const decoded = new Map(
    await Promise.all(leaves.map(async (leaf) => [leaf, await decodeTextPart(leaf)] as const)),
  );
  const allOf = (type: string) =>
    leaves.flatMap((leaf) => (leaf.type === type ? decoded.get(leaf)! : [])).join('\n');
  let htmlLeft = MOST_CHARACTERS;
  const bodyOf = (part: MimePart): string => {
    const own = decoded.get(part);
    if (own !== undefined && part.type === 'text/plain') return own.trim();
    if (own !== undefined) {
      const html = own.slice(0, htmlLeft);
      htmlLeft -= html.length;
      return readHtml(html).text.trim();
    }
    const texts = part.parts.map(bodyOf).filter((text) => text !== '');
    return part.type === 'multipart/alternative' ? chooseAlternative(texts) : texts.join('\n\n');
  };
  return {
    text: allOf('text/plain'),
    html: allOf('text/html'),
    body: bodyOf(tree).slice(0, MOST_CHARACTERS),
  };
}

/** The plainest comes first. Sympa appends its footer to each, so one that was empty has only the end of the richest. */
function chooseAlternative(texts: readonly string[]): string {
  const [plainest = '', richest = ''] = [texts[0], texts.at(-1)];
  const [less, more] = [plainest.replaceAll(/\s+/g, ''), richest.replaceAll(/\s+/g, '')];
  return more.length > less.length && more.endsWith(less) ? richest : plainest;
}

/**
 * Mailman may wrap a mail in another one with the same subject, to satisfy its sender's DMARC policy. Returns the tree with
 * the wrapped mail as parts. A forwarded mail has another subject, and stays an attachment.
 */
export async function withWrappedMail(tree: MimePart, room: PartBudget): Promise<MimePart> {
  const parts = allParts(tree);
  const [wrapper, ...others] = parts.filter(({ type }) => type === 'message/rfc822');
  const isDigest = parts.some(({ type }) => type === 'multipart/digest');
  if (wrapper === undefined || others.length > 0 || isDigest || !isInline(wrapper)) return tree;
  const inner = mimeTree(wrapper.body, { room });
  const [outerSubject, innerSubject] = await Promise.all([tree, inner].map(subjectWithoutTags));
  if (outerSubject !== innerSubject) return tree;
  const opened = (part: MimePart): MimePart => ({
    ...part,
    parts: part === wrapper ? [inner] : part.parts.map(opened),
  });
  return opened(tree);
}

/** Only the outer subject may have the name of the list. */
async function subjectWithoutTags(mail: MimePart): Promise<string> {
  const { subject } = await decodeHead(mail);
  return subject.replaceAll(/\[[^\][]*\]|\s+/g, '');
}

function isInline({ fields }: MimePart): boolean {
  return !/^attachment\b/i.test(fields.get('content-disposition')?.[0] ?? '');
}

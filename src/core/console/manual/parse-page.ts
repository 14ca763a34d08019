/** Divides a Markdown page into sections, with the anchors that GitHub gives to their headings. */
import Slugger from 'github-slugger';
import { lexer, type MarkedToken, type Token, type Tokens } from 'marked';

export interface ManualPage {
  /** The path from the root of the project, such as `docs/concepts.md`. */
  readonly file: string;
  readonly title: string;
  /** The first section is the one under the title. */
  readonly sections: readonly ManualSection[];
}

export interface ManualSection {
  readonly heading: Tokens.Heading;
  readonly title: string;
  readonly anchor: string;
  readonly blocks: readonly Token[];
}

/** A page without a title gets the name of its file. */
export function parsePage(file: string, markdown: string): ManualPage {
  const tokens = lexer(markdown.startsWith('# ') ? markdown : `# ${file}\n\n${markdown}`);
  const slugger = new Slugger();
  const sections: (ManualSection & { blocks: Token[] })[] = [];
  for (const token of knownTokens(tokens)) {
    if (token.type === 'heading') {
      const title = plainText(token.tokens);
      sections.push({ heading: token, title, anchor: slugger.slug(title), blocks: [] });
    } else sections.at(-1)?.blocks.push(token);
  }
  return { file, title: sections[0]?.title ?? file, sections };
}

/** Only extensions of marked add other kinds of tokens, and we use none. */
export function knownTokens(tokens: readonly Token[]): readonly MarkedToken[] {
  return tokens as readonly MarkedToken[];
}

export function isComment({ type, raw }: Token): boolean {
  return type === 'html' && raw.trimStart().startsWith('<!--');
}

/** The words of inline tokens, without their markup. */
export function plainText(tokens: readonly Token[]): string {
  return knownTokens(tokens)
    .map((token) => {
      if ('tokens' in token && token.tokens) return plainText(token.tokens);
      return 'text' in token && !isComment(token) ? token.text : ' ';
    })
    .join('');
}

/** The text of each paragraph, list item, table row and line of code. */
export function passagesOf(blocks: readonly Token[]): string[] {
  return knownTokens(blocks)
    .flatMap((block) => {
      if (block.type === 'list') return block.items.flatMap(({ tokens }) => passagesOf(tokens));
      if (block.type === 'blockquote') return passagesOf(block.tokens);
      if (block.type === 'code') return block.text.split('\n');
      if (block.type !== 'table') return plainText([block]);
      return block.rows.map((cells) =>
        cells
          .map(({ tokens }) => plainText(tokens))
          .filter(Boolean)
          .join(' · '),
      );
    })
    .map((passage) => passage.replaceAll(/\s+/g, ' ').trim())
    .filter(Boolean);
}

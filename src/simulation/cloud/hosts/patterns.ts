/** Converts patterns of the shell and its programs to JavaScript regular expressions. */

/** For file names: `*` and `?` do not match slashes. */
export function glob(text: string): string {
  return text
    .split(/(\*|\?|\[[^\]]*\])/)
    .map((piece) => {
      if (piece === '*') return '[^/]*';
      if (piece === '?') return '[^/]';
      return /^\[.*\]$/.test(piece) ? piece.replace(/^\[!/, '[^') : RegExp.escape(piece);
    })
    .join('');
}

/** A POSIX basic regular expression, in which brackets and bars are literal unless escaped. */
export function basic(text: string): string {
  return text.replaceAll(
    /\\([(){}+?|])|([(){}+?|])/g,
    (_, escaped: string | undefined, plain: string | undefined) => escaped ?? `\\${plain}`,
  );
}

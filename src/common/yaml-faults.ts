/** Explains the common syntax errors of YAML in plain words, which never quote the file. */
import type { YAMLError } from 'yaml';

const SYNTAX_FAULTS: Readonly<Partial<Record<YAMLError['code'], string>>> = {
  TAB_AS_INDENT: 'this line is indented with a tab; YAML allows only spaces',
  BAD_INDENT: 'the indentation is wrong, or a bracket before it is not closed',
  BLOCK_AS_IMPLICIT_KEY:
    'there are two keys in one entry; check the indentation and colons, and put quotes around a value that contains ": "',
  MULTILINE_IMPLICIT_KEY: 'a key has no colon; check the indentation and colons',
  MISSING_CHAR: 'a quote or bracket that was opened is not closed',
  MULTIPLE_DOCS: 'a second document begins here (---); the file may contain only one',
};

/** Undefined for the rarer mistakes. `text` is the whole file. */
export function explainYamlError({ code, pos: [at] }: YAMLError, text: string): string | undefined {
  if (text.startsWith('```', at)) return 'this line is the fence of a Markdown code block; delete it';
  if (text.startsWith('//', at)) return 'a comment cannot start with //; delete it, or use # in a YAML file';
  return SYNTAX_FAULTS[code];
}

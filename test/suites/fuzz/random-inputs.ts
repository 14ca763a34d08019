/** Random inputs for a parser: pieces within a frame, or spliced into a valid sample. */
import * as fc from 'fast-check';
import { feed, numbered, type Parser } from './parsers.ts';

export function neverCrashes(parser: Parser): fc.Property<[string]> {
  const { frames, pieces, samples = [] } = parser;
  const piece = fc.oneof(
    { weight: 9, arbitrary: fc.constantFrom(...pieces) },
    fc.string({ unit: 'binary', maxLength: 3 }),
  );
  const filling = fc.array(piece, { maxLength: 30, size: 'max' }).map(numbered);
  const framed = fc
    .tuple(fc.constantFrom(...frames), filling)
    .map(([[before, after], text]) => before + text + after);
  const spliced = samples.map((sample) =>
    fc
      .tuple(fc.nat(sample.length), fc.nat(40), fc.array(piece, { maxLength: 3 }))
      .map(([at, cut, text]) => sample.slice(0, at) + numbered(text) + sample.slice(at + cut)),
  );
  return fc.property(fc.oneof(framed, ...spliced), (text) => feed(parser, text));
}

/** Facts found in texts: versions, components, windows, security; and the visible text of HTML pages. */
import { describe, expect, it } from 'vitest';
import { readHtml } from '../../../../src/common/text/html-to-text.ts';
import {
  asksForWindow,
  componentsIn,
  isNodeOs,
  isSecurity,
} from '../../../../src/modules/ai-factory/announcements/named-components.ts';
import { versionOf, versionsIn } from '../../../../src/modules/ai-factory/announcements/named-version.ts';

const named = { products: ['AI Factory', 'AIsware'] };

describe('finding version numbers in a text', () => {
  it.each([
    ['AI Factory 2.4.0 released', '2.4.0'],
    ['AI Factory v25.1.5 released', '25.1.5'],
    ['AI  Factory\n 2.5.0-RC1.', '2.5.0-rc1'],
    ['AI Factory 2.5.0 rc 2', '2.5.0-rc2'],
    ['AI Factory 2.5.0rc3', '2.5.0-rc3'],
    ['Upgrade from 2.3.0 to AIsware 2.4.0', '2.4.0'],
    ['2.4.0 is there', '2.4.0'],
    ['AI Factory 10.0.0.1 and 2026.1', undefined],
    ['AI Factory 2.4.0.tar', '2.4.0'],
    ['ai-factory-2.4.0', undefined],
    ['AI Factory x2.4.0', undefined],
  ])('reads the version in %j as %s', (text, version) => {
    expect(versionOf(text, named)).toBe(version);
  });

  it('lists each version once when a text mentions several', () => {
    expect(versionsIn('2.4.0, v2.4.0, 2.3.9 and 3.0.0-rc1')).toEqual(['2.4.0', '2.3.9', '3.0.0-rc1']);
  });
});

describe('finding what a release changes', () => {
  it('lists the components that an announcement mentions in the configured update order', () => {
    expect(componentsIn('Node OS, guest images, observability, K3s and OpenStack 2026.1')).toEqual([
      'openstack',
      'management-cluster',
      'paas',
      'guest-images',
      'node-os',
    ]);
    expect(componentsIn('docs.openstack.org and nothing else')).toEqual([]);
  });

  it.each([
    ['maintenance window required', true],
    ['a Maintenance Window is needed', true],
    ['no maintenance window', false],
    ['without a maintenance window', false],
    ['maintenance window not required', false],
    ['no downtime', false],
  ])(
    'detects whether the announcement text "%s" asks for a maintenance window (expected: %s)',
    (text, needed) => {
      expect(asksForWindow(text)).toBe(needed);
    },
  );

  it.each([
    ['[SECURITY] AI Factory 2.4.9', '', true],
    ['AI Factory 2.4.9', 'This security release closes a hole.', true],
    ['AI Factory 2.4.9', 'Closes CVE-2026-1234.', true],
    ['AI Factory 2.4.9', 'This is not a security release.', false],
    ['AI Factory 2.4.9', 'Security groups are faster.', false],
  ])(
    'decides whether the subject "%s" with the body "%s" announces a security release (%s)',
    (subject, text, expected) => {
      expect(isSecurity(subject, text)).toBe(expected);
    },
  );

  it.each([
    ['Node OS point release', '', true],
    ['AI Factory 2.4.9', 'A node OS update: kernel 6.8.', true],
    ['AI Factory 2.4.9', 'New kernel for the node OS.', true],
    ['AI Factory 3.0.0', 'Node OS re-provisioning   Full node downtime', false],
  ])(
    'decides whether the subject "%s" with the body "%s" announces a node OS release (%s)',
    (subject, text, expected) => {
      expect(isNodeOs(subject, text)).toBe(expected);
    },
  );
});

describe('converting HTML to text', () => {
  it('converts HTML to lines of text without splitting words at tags', () => {
    const { text } = readHtml(
      '<h1>A&amp;B</h1>\n<p>one <b>t</b>wo<br>thr<wbr>ee</p><table><tr><td>1</td><td>2</td></tr></table>',
    );

    expect(
      text
        .split('\n')
        .map((line) => line.trim())
        .filter(Boolean),
    ).toEqual(['A&B', 'one two', 'three', '1 2']);
  });

  it.each([
    ['a comment', '<!-- <a href="x">x</a> -->'],
    ['a style', '<style>p::after { content: "x" }</style>'],
    ['a script', '<script>"<a href=x>x</a>"</script>'],
    ['its head', '<head><title>x</title></head>'],
    ['elements that are not displayed', '<p style="display: NONE !important">x <a href="x">x</a></p>'],
    ['invisible elements', '<p style="color: red; visibility:hidden">x</p>'],
    ['elements without a size', '<span style="font-size:0px">x</span>'],
    ['transparent elements', '<span style="opacity:0">x</span>'],
    ['hidden elements', '<div hidden><p>x</p><p><a href="x">x</a></div>'],
    ['quotes of others', '<blockquote>x <a href="x">x</a></blockquote>'],
    ['a template', '<template><a href="x">x</a></template>'],
  ])('omits %s when converting HTML to text', (_, html) => {
    expect(readHtml(`before${html}behind`)).toEqual({ text: 'beforebehind', links: [] });
  });

  it.each(['opacity:0.5', 'font-size:10px', 'display:block', 'font-size: 0.9em'])(
    'keeps the text of an HTML element with the style %s',
    (style) => {
      expect(readHtml(`<i style="${style}">x<a href=" y ">z</a></i>`)).toEqual({ text: 'xz', links: ['y'] });
    },
  );
});

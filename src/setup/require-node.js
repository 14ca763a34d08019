/**
 * Ends the process with exit code 78 unless this Node can run Nightshift. Every entry point imports it first.
 *
 * Plain JavaScript that old versions of Node can parse, so that they can print what is needed.
 */
const REQUIRED = 26;

/** @param {string} message */
function refuse(message) {
  process.stderr.write(`${message}\n`);
  process.exit(78);
}

if (Number.parseInt(process.versions.node, 10) < REQUIRED)
  refuse(
    `Nightshift needs Node.js ${REQUIRED} or newer, and ${process.execPath} is ${process.versions.node}. Install it from https://nodejs.org.`,
  );
// Some distributions build Node without TypeScript.
if (!process.features.typescript)
  refuse(
    `Nightshift needs Node's support for TypeScript, which ${process.execPath} lacks or has turned off. Check NODE_OPTIONS, or install Node.js from https://nodejs.org.`,
  );

version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule: { interval: weekly }
    # This leaves time for a hijacked release to be withdrawn. Security updates do not wait, and neither does Node.js.
    cooldown: { default-days: 7, exclude: ["node-linux-*"] }
    groups:
      node:
        patterns: ["node-linux-*"]
      libraries:
        dependency-type: production
        exclude-patterns: ["node-linux-*"]
        update-types: [minor, patch]
      tools:
        dependency-type: development
        update-types: [minor, patch]
    # A new major version of Node.js also needs changes to the launcher, the packages and the Dockerfile.
    ignore:
      - { dependency-name: "node-linux-*", update-types: ["version-update:semver-major"] }
      - { dependency-name: "@types/node", update-types: ["version-update:semver-major"] }
  - package-ecosystem: github-actions
    directory: /
    schedule: { interval: monthly }

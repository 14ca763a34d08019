version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule: { interval: weekly }
    # This leaves time for a hijacked release to be withdrawn. Security updates do not wait.
    cooldown: { default-days: 7 }
    groups:
      libraries:
        dependency-type: production
        update-types: [minor, patch]
      tools:
        dependency-type: development
        update-types: [minor, patch]
    # The types follow the version of Node.js that Nightshift requires.
    ignore:
      - { dependency-name: "@types/node", update-types: ["version-update:semver-major"] }
  - package-ecosystem: github-actions
    directory: /
    schedule: { interval: monthly }

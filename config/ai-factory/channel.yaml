# The mailing lists, senders, hosts and keys that you trust for AI Factory releases.
# All values here are placeholders. Copy this file, fill in your own values, and set `announcements.channel` to your copy.
# Until you do, no real announcement is trusted. Get the names and keys from your vendor, not from the mailing list itself.

# The names of the product in mail subjects. The first one is the current name.
products: [AI Factory, AIsware]

# The List-Id of each announcement list, without the angle brackets.
# If a list replaces the sender's address and sends replies to another list, add that one too.
lists: [ai-factory-announce.lists.ai-factory.example]

# The exact addresses that may announce releases. Mail from any other sender is ignored or rejected.
senders: [release@ai-factory.example]

# The hosts that bundles, checksums, signatures and release notes may be downloaded from, over https.
# Host names must match exactly: subdomains are not included.
hosts: [downloads.ai-factory.example]

# The file name of a release bundle. It must contain {version} exactly once.
bundle: "ai-factory-{version}.tar.gz"

# Set this to true if the vendor signs nothing. A checksum file from one of the hosts above then verifies a bundle, so
# list only hosts on which nobody but the vendor can publish.
acceptUnsignedChecksum: false

# The remaining keys are optional.

# The domains whose DKIM signatures are trusted: usually those of the mailing list and the vendor.
dkim: [lists.ai-factory.example, ai-factory.example]

# The name that your own mail server writes at the start of its Authentication-Results headers. The server must remove
# incoming headers that use this name (RFC 8601, section 5). Without this setting, all such headers are ignored.
# Microsoft 365 writes no name there, so the setting has no effect with it. Use `dkim` instead.
ownMx: mx.bastion.example

# The PGP keys that may sign announcements, checksums and bundles. Only keys with a listed fingerprint are trusted, even if
# the key file contains others. The example file contains an untrusted key with almost the same name.
pgp:
  fingerprints: [C43DDEB8AFDA547B24614FED6F402FEAA743A941]
  keys: keys/release.asc # relative to this file

# The minisign public keys that may sign checksums and bundles.
minisign: [RWQBN2xYPxKYKGMBEssf5dWaIcRxwZXlm7ZVKSJ+EkboVU3mukUx7bK5]

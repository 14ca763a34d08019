# An example of an inline script whose output is used by the next step.
summary: Check that every database host has a recent, intact backup

options:
  folder: { type: string, default: /var/backups/db, about: The folder with the compressed dumps }
  maxHours: { type: integer, min: 1, default: 26, about: Maximum age of the newest dump in hours }

targets:
  from: hosts
  where: { group: db }
  batch: 10
  maxFailed: 1000   # check all hosts, however many fail

steps:
  - name: newest
    script: |
      newest=$(ls -t "$1"/*.gz 2>/dev/null | head -n 1)
      if [ -z "$newest" ] || [ -z "$(find "$newest" -mmin "-$(($2 * 60))")" ]; then
        echo "$1 has no backup from the last $2 hours" >&2
        exit 1
      fi
      echo "$newest"
    args: ["{{ options.folder }}", "{{ options.maxHours }}"]
    effect: read
  - name: intact
    ssh: [gzip, --test, "{{ steps.newest.stdout }}"]
    effect: read
    timeout: 1h

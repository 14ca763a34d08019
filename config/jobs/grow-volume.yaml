# An example of an approval that asks for a value. A disk alert can start the job through a webhook. To answer, run:
#   nightshift approve RUN size-db01 --answer yes --value 20
summary: Ask the person on call how much to grow a database volume, and grow it

options:
  host: { type: string, pattern: '[\w.*-]+', default: "*", about: The host whose volume is filling up }

targets:
  from: hosts
  where: { group: db, name: "{{ options.host }}" }

steps:
  - name: free
    ssh: [lvs, --noheadings, --units, g, -o, vg_free, "{{ target.vars.volume }}"]
    sudo: true
    effect: read
  - name: size
    approval:
      question: By how many GiB should {{ target.vars.volume }} on {{ target.name }} grow?
      about:
        - "{{ target.name }}: the volume and its file system grow while they are in use"
        - "Its volume group, which has {{ steps.free.stdout }} free"
      value: { type: integer, min: 1, max: 500, default: 10 }
      secondPerson: true
      within: 4h
  - name: grow
    ssh: [lvextend, --resizefs, --size, "+{{ steps.size.value }}g", "{{ target.vars.volume }}"]
    sudo: true
    effect: once   # repeating this step would grow the volume twice

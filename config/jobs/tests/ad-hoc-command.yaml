tests:
  - name: runs the command only on the hosts in the given group
    options: { group: web, command: uptime }
    hosts: { web01: { groups: [web] }, db01: { groups: [db] } }
    commands: [{ command: script command uptime }]
    expect:
      effects: ["web01: script command uptime"]
  - name: runs the command only on the hosts that have all the given tags
    options: { group: all, tag: [compute, gpu], command: uptime }
    hosts: { cmp01: { tags: [compute, gpu] }, cmp02: { tags: [compute] }, db01: { groups: [db] } }
    commands: [{ command: script command uptime }]
    expect:
      effects: ["cmp01: script command uptime"]

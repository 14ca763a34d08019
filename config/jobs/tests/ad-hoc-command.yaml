tests:
  - name: runs the command only on the hosts in the given group
    options: { group: web, command: uptime }
    hosts: { web01: { groups: [web] }, db01: { groups: [db] } }
    commands: [{ command: script command uptime }]
    expect:
      effects: ["web01: script command uptime"]

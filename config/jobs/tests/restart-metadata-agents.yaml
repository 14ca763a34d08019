tests:
  - name: restarts only the agents that run another version
    options: { version: "24.1" }
    cloud: { aggregates: { general: [hv01, hv02] } }
    commands:
      - { command: cat *.version, on: hv01, stdout: "24.1" }
      - { command: cat *.version, stdout: "23.2" }
      - { command: sudo systemctl restart * }
      - { command: systemctl is-active *, stdout: active }
    expect:
      effects: ["hv02: sudo systemctl restart neutron-metadata-agent"]
      mails: [{ to: operators@* }]

tests:
  - name: grows the volume by the size in the answer
    hosts: { db01: { groups: [db], vars: { volume: data/db } } }
    answers: { size-db01: { value: 20 } }
    commands:
      - { command: sudo -n lvs *, stdout: 300.00g }
      - { command: sudo -n lvextend * }
    expect:
      effects: ["db01: sudo -n lvextend --resizefs --size +20g data/db"]
      mails: [{ subject: "*how many GiB*", text: "*300.00g free*" }]

  - name: changes nothing if nobody answers
    commands: [{ command: sudo -n lvs *, stdout: 300.00g }]
    expect: { effects: [] }

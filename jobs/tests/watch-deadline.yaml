tests:
  - name: reports to operators, and reboots nothing
    options: { by: "2026-11-24 12:00" }
    within: 1h
    expect: { state: waiting, effects: [], mails: [{ to: operators@* }] }

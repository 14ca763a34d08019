tests:
  - name: changes nothing
    expect: { effects: [] }

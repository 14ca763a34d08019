tests:
  - name: tells operators once about an address that the relay refused
    tables:
      refusals:
        bob@beta.example:
          {
            address: bob@beta.example,
            reply: 550 5.1.1 No such user,
            at: "2026-11-24T09:00:00Z",
            mail: <1@example.org>,
          }
    expect:
      mails: [{ to: operators@*, text: "*bob@beta.example*" }]

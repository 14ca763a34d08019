tests:
  - name: tells the owner of a server that was built from the image
    options: { image: debian-12, date: 31 March 2027 }
    cloud: { servers: 1 }
    expect:
      mails: [{ subject: The image debian-12 will be withdrawn on 31 March 2027, text: "*This concerns your server:*" }]

  - name: mails nobody if the image does not exist
    options: { image: debain-12, date: 31 March 2027 }
    expect: { state: failed, error: "*no image*", mails: [] }

# An example of a mail to owners. To see who would get it, and to read one of the mails, run:
#   nightshift run withdraw-image --option image=debian-12 --option date="31 March 2027"
summary: Tell the users of an image that it will be withdrawn

options:
  image: { type: string, required: true, about: The name or ID of the image }
  date: { type: string, required: true, about: "The day on which it will be withdrawn, such as 31 March 2027" }

targets:
  from: servers
  where: { image: "{{ options.image }}" }

steps:
  - name: tell-owners
    mail:
      to: owners
      subject: The image {{ options.image }} will be withdrawn on {{ options.date }}
      text: |
        We will withdraw the image {{ options.image }} on {{ options.date }}.

        Servers that were built from it will keep running, but you will no longer be able to create or rebuild a server with it. Please move to a newer image before then.

- name: Baseline
  hosts: all
  gather_facts: false
  tasks:
    - name: Show the contact at login
      ansible.builtin.lineinfile:
        path: /etc/motd
        regexp: "^Contact:"
        line: "Contact: {{ contact }}"
        create: true
        mode: "0644"

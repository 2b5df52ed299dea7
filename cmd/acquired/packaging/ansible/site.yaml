# Installs, forms and upgrades a cluster. docs/operate/ansible.md explains the inventory.
- name: Run an acquired cluster
  hosts: acquired
  strategy: linear # another strategy could restart all nodes at once
  become: true
  gather_facts: false
  roles: [acquired]

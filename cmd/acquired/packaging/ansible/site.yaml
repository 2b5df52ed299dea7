# Installs, forms and upgrades a cluster. docs/operate/ansible.md explains the inventory.
- name: Run an acquired cluster
  hosts: acquired
  become: true
  gather_facts: false
  roles: [acquired]

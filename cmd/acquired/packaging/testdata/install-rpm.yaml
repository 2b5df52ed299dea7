- name: Run the role's tasks that install the package on this host
  hosts: all
  connection: local
  gather_facts: false
  tasks:
    - name: Run the task file
      ansible.builtin.import_role:
        name: acquired
        tasks_from: package

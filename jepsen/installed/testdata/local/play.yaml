- name: Run some task files of the role on this host
  hosts: all
  connection: local
  gather_facts: false
  vars:
    acquired_node: node1
    acquired_package: "{{ playbook_dir }}/empty.deb"
  tasks:
    - name: Run the task file
      ansible.builtin.include_role:
        name: acquired
        tasks_from: "{{ item }}"
      loop: "{{ task_files }}"

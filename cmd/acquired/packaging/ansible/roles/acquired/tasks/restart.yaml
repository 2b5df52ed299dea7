- name: Restart the node
  ansible.builtin.import_tasks: start.yaml

- name: Wait until the next node can restart
  ansible.builtin.import_tasks: wait.yaml

- name: Wait until all members are healthy
  ansible.builtin.command: "{{ acquired_cli }} cluster status --wait --timeout {{ acquired_timeout }}"
  register: acquired_status
  changed_when: false
  # The cluster cannot wait for a new node that it has not heard of yet.
  until: >-
    acquired_status.rc != 0 or
    (acquired_status.stdout | from_json).nodes | selectattr('healthy') | selectattr('id', '==', acquired_node) | list | length > 0
  retries: 20
  delay: 3
  when: not ansible_check_mode
  delegate_to: localhost
  vars:
    ansible_become: false

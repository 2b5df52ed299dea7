- name: Check the variables
  ansible.builtin.assert:
    quiet: true
    that:
      - acquired_package is defined
      - acquired_cluster_dir is abs
      - acquired_node is match('[a-z0-9-]+$')
      - not acquired_raise_format | bool or acquired_backup_dir is abs

- name: Find the nodes that are already installed
  ansible.builtin.find:
    paths: /var/lib/acquired
    patterns: sealing.key
    recurse: true
    depth: 2
    get_checksum: true
  register: acquired_installed

- name: Find the node's key in the cluster directory
  ansible.builtin.stat:
    path: "{{ acquired_source_dir }}/sealing.key"
    follow: true
  register: acquired_source_key
  delegate_to: localhost
  vars:
    ansible_become: false

# With another sealing key, a node could no longer decrypt its data.
- name: Refuse to replace another node or its sealing key
  ansible.builtin.assert:
    quiet: true
    that:
      - item.path | dirname == acquired_node_dir
      - item.checksum == acquired_source_key.stat.checksum | default('')
    fail_msg: >-
      This machine has {{ item.path }}, which is not from {{ acquired_source_dir }}.
      Check acquired_cluster_dir and acquired_node. If you have rotated the key, copy it to the cluster directory.
  loop: "{{ acquired_installed.files }}"
  loop_control:
    label: "{{ item.path }}"

- name: Describe the node to the other machines' tasks
  ansible.builtin.set_fact:
    acquired_member:
      node: "{{ acquired_node }}"
      address: "{{ acquired_address }}"
      standby: "{{ acquired_standby | bool }}"

- name: Check the variables
  ansible.builtin.assert:
    quiet: true
    that:
      - acquired_package is defined
      - acquired_cluster_dir is abs
      - acquired_node is match('[a-z0-9-]+$')
      - acquired_names is not string
      - not acquired_raise_format | bool or acquired_backup_dir is abs

- name: Require the RPM on the control machine
  ansible.builtin.assert:
    quiet: true
    that: acquired_package is file
    fail_msg: "{{ acquired_package }} is not a file on the control machine. Check acquired_package."
  when: acquired_is_rpm | bool

# Every RPM has them.
- name: Require a Debian package that has the commands of this role
  ansible.builtin.command: dpkg-deb --field {{ acquired_package | quote }} Version
  register: acquired_version
  changed_when: false
  failed_when: acquired_version.rc != 0 or acquired_version.stdout is version('0.7.0', '<')
  when: not acquired_is_rpm | bool
  check_mode: false
  delegate_to: localhost
  vars:
    ansible_become: false

# A mistake in these variables must not create a second cluster, or a second node on one machine.
- name: Refuse a machine whose node is not in the cluster directory
  ansible.builtin.shell: |
    for config in {{ acquired_node_dir | dirname }}/*/agent.yaml; do
      test -e "$config" || continue
      test "$config" = {{ acquired_node_dir }}/agent.yaml && {{ (acquired_source_dir is directory) | lower }} && continue
      echo "This machine has $config, which is not from the cluster directory. Check acquired_cluster_dir and acquired_node." >&2
      exit 1
    done
  changed_when: false
  check_mode: false

# An outdated cluster directory would undo a rotation. With another sealing key, a node could not decrypt its data.
# The script reads all its input first, because Ansible fails a task whose input it cannot write.
- name: Refuse to replace a key that this role has not copied, or any sealing key
  ansible.builtin.shell: |
    sums=$(cat)
    cd {{ acquired_node_dir }} 2>/dev/null || exit 0
    printf '%s\n' "$sums" | while read -r wanted name; do
      test -f "$name" || continue
      found=$(sha256sum "$name")
      test "$found" = "$wanted  $name" && continue
      test "$name" != sealing.key && grep -qsxF "$found" copied.sha256 && continue
      echo "$PWD/$name differs from the cluster directory. Check acquired_cluster_dir, or finish the rotation by hand, so that both have the newer file." >&2
      exit 1
    done
  args:
    stdin: "{{ acquired_key_sums }}"
  when: acquired_source_dir is directory
  changed_when: false
  check_mode: false

- name: Check whether the machine has its node yet
  ansible.builtin.stat:
    path: "{{ acquired_node_dir }}/agent.yaml"
  register: acquired_installed_config
  when: ansible_check_mode | bool

- name: Check and name the disk keys
  ansible.builtin.import_tasks: disk_keys.yaml

- name: Describe the node to the other machines' tasks
  ansible.builtin.set_fact:
    acquired_member:
      node: "{{ acquired_node }}"
      address: "{{ acquired_address }}"
      standby: "{{ acquired_standby | bool }}"

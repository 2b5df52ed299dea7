- name: Install the package, which restarts nothing
  ansible.builtin.import_tasks: package.yaml

- name: Create the node's directory
  ansible.builtin.file:
    path: "{{ acquired_node_dir }}"
    state: directory
    owner: acquired
    group: acquired
    mode: "0700"

# A running node reloads these by itself.
- name: Copy the certificates and keys
  ansible.builtin.copy:
    src: "{{ item }}"
    dest: "{{ acquired_node_dir }}/"
    owner: acquired
    group: acquired
    mode: "0600"
    follow: true
  loop: "{{ acquired_keys }}"
  diff: false

- name: Record which keys this role has copied
  ansible.builtin.copy:
    content: "{{ acquired_key_sums }}"
    dest: "{{ acquired_node_dir }}/copied.sha256"
    mode: "0600"

- name: Store the disk keys
  ansible.builtin.import_tasks: credentials.yaml
  when: acquired_credentials | length > 0

- name: Write agent.yaml
  ansible.builtin.copy:
    content: "{{ acquired_config | to_nice_yaml(indent=2) if acquired_settings else acquired_source_config }}"
    dest: "{{ acquired_node_dir }}/agent.yaml"
    owner: acquired
    group: acquired
    mode: "0600"
    backup: true
    validate: "{{ acquired_check }} %s"

- name: Check the configuration with the installed release
  ansible.builtin.command: "{{ acquired_check }}"
  changed_when: false

- name: Configure the unit
  ansible.builtin.import_tasks: unit.yaml

- name: Check whether the node is running
  ansible.builtin.command: systemctl is-active {{ acquired_unit }}
  register: acquired_active
  changed_when: false
  failed_when: false
  check_mode: false

- name: Start the node
  ansible.builtin.import_tasks: start.yaml
  when: acquired_active.rc != 0

- name: Check whether the node runs the installed program and settings
  ansible.builtin.shell: |
    test "/proc/$(systemctl show --value --property MainPID {{ acquired_unit }})/exe" -ef /usr/bin/acquired &&
    test "$({{ acquired_settings_sum }})" = "$(cat {{ acquired_node_dir }}/started.sha256)"
  register: acquired_current
  changed_when: false
  failed_when: false
  check_mode: false

- name: Start or restart the unit
  ansible.builtin.systemd:
    name: "{{ acquired_unit }}"
    state: restarted

- name: Record the settings that it started with
  ansible.builtin.shell: "{{ acquired_settings_sum }} >{{ acquired_node_dir }}/started.sha256"
  changed_when: true

- name: Read the cluster's format
  ansible.builtin.command: "{{ acquired_cli }} cluster upgrade --check"
  register: acquired_upgrade_check
  changed_when: false

- name: Upgrade the stored data
  when: acquired_formats.format < acquired_formats.new_format
  vars:
    acquired_formats: "{{ acquired_upgrade_check.stdout | from_json }}"
  block:
    - name: Save a backup, because the next step cannot be undone
      ansible.builtin.command: >-
        {{ acquired_cli }} cluster snapshot save
        {{ acquired_backup_dir | quote }}/format-{{ acquired_formats.format }}-{{ now(utc=true, fmt='%Y%m%dT%H%M%SZ') }}.tar
      changed_when: true

    - name: Raise the format
      ansible.builtin.command: "{{ acquired_cli }} cluster upgrade --yes -o table"
      register: acquired_upgrade
      changed_when: true

    - name: Show the remaining steps
      ansible.builtin.debug:
        var: acquired_upgrade.stdout_lines

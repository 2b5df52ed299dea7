acquired_source_dir: "{{ acquired_cluster_dir }}/{{ acquired_node }}"
acquired_node_dir: /var/lib/acquired/{{ acquired_node }}
acquired_is_rpm: "{{ acquired_package is search('[.]rpm$') }}"
acquired_package_copy: /var/cache/acquired.{{ 'rpm' if acquired_is_rpm | bool else 'deb' }}
acquired_unit: acquired@{{ acquired_node }}
acquired_drop_in: /etc/systemd/system/{{ acquired_unit }}.service.d/ansible.conf
acquired_needs_drop_in: "{{ acquired_files_folder != '' or acquired_disk_key != '' }}"
acquired_credentials_dir: /etc/credstore.encrypted
acquired_source_config: "{{ lookup('file', acquired_source_dir + '/agent.yaml', rstrip=false) }}"
acquired_config: "{{ acquired_source_config | from_yaml | combine(acquired_settings, recursive=true) }}"
acquired_files_folder: "{{ acquired_config.files.folder | default('', true) }}"
acquired_cli: "{{ acquired_command | quote }} --context {{ acquired_cluster_dir | quote }}/operator.context -o json"
# The file started.sha256 records this output at each start. Unlike a handler, it survives a failed run.
acquired_settings_sum: sha256sum {{ acquired_node_dir }}/agent.yaml $(ls /etc/default/acquired {{ acquired_drop_in }} 2>/dev/null)
# The check gets the same environment and credentials as the unit.
acquired_check: >-
  systemd-run --quiet --wait --pipe --collect --property=EnvironmentFile=-/etc/default/acquired --property=Group=acquired
  {% for credential in acquired_credentials %}
  --property=LoadCredentialEncrypted={{ credential.name }}:{{ acquired_credentials_dir }}/{{ credential.name }}
  {% endfor %}
  /usr/bin/env {{ 'ACQUIRED_DISK_KEY=none' if acquired_disk_key == 'none' else '' }}
  {% for credential in acquired_credentials %}
  {{ credential.variable }}=${CREDENTIALS_DIRECTORY}/{{ credential.name }}
  {% endfor %}
  /usr/bin/acquired agent --config {{ acquired_node_dir }}/agent.yaml --strict --check
acquired_keys: "{{ query('fileglob', acquired_source_dir + '/*') | reject('search', '/agent[.]yaml$') | sort }}"
acquired_key_sums: |
  {% for key in acquired_keys %}
  {{ lookup('file', key, rstrip=false) | hash('sha256') }}  {{ key | basename }}
  {% endfor %}
# With --check, a new machine gets no package, user or files, so there is nothing to compare.
acquired_previews_new_node: "{{ ansible_check_mode and not acquired_installed_config.stat.exists }}"
acquired_disk_key_settings:
  - {variable: ACQUIRED_DISK_KEY, file: "{{ acquired_disk_key }}"}
  - {variable: ACQUIRED_OLD_DISK_KEY, file: "{{ acquired_old_disk_key }}"}
acquired_disk_keys: "{{ acquired_disk_key_settings | rejectattr('file', 'in', ['', 'none']) | list }}"

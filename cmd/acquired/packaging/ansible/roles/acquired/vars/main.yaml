acquired_source_dir: "{{ acquired_cluster_dir }}/{{ acquired_node }}"
acquired_node_dir: /var/lib/acquired/{{ acquired_node }}
acquired_unit: acquired@{{ acquired_node }}
acquired_cli: "{{ acquired_command | quote }} --context {{ acquired_cluster_dir | quote }}/operator.context -o json"
# The file started.sha256 records this output at each start. Unlike a handler, it survives a failed run.
acquired_settings_sum: sha256sum {{ acquired_node_dir }}/agent.yaml $(ls /etc/default/acquired 2>/dev/null)
# The check gets the same environment as the unit.
acquired_check: >-
  systemd-run --quiet --wait --pipe --collect --property=EnvironmentFile=-/etc/default/acquired --property=Group=acquired
  /usr/bin/acquired agent --config {{ acquired_node_dir }}/agent.yaml --strict --check
acquired_keys: "{{ query('fileglob', acquired_source_dir + '/*') | reject('search', '/agent[.]yaml$') | sort }}"
acquired_key_sums: |
  {% for key in acquired_keys %}
  {{ lookup('file', key, rstrip=false) | hash('sha256') }}  {{ key | basename }}
  {% endfor %}

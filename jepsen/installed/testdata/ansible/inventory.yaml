acquired:
  hosts:
    ada: {ansible_host: 10.96.0.2, acquired_node: node2}
    bob: {ansible_host: 10.96.0.1, acquired_node: node1}
    cyd: {ansible_host: 10.96.0.3, acquired_node: node3}
  vars:
    ansible_user: root
    acquired_package: "{{ inventory_dir }}/current.deb"
    acquired_cluster_dir: "{{ inventory_dir }}/centre"

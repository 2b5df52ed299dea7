acquired:
  hosts:
    far: {ansible_host: 10.96.0.4, acquired_node: remote, acquired_standby: true}

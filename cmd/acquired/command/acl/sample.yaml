# Two companies share a cluster, and cannot see each other. Birch's people log in through its
# identity plugin, which vouches for them.
nodes:
  /:
    clauses:
      - {allow: View, to: everyone}
      - {allow: [Read, Write, Admin], to: /role/host, local: true}

  # The host runs the cluster and adds companies, but has no access inside them.
  /role/host:
    clauses:
      - {allow: [Admin, UseRole, ApplyRole], to: /role/host}
  /user/host:
    roles: [/role/host]
    clauses:
      - {allow: Admin, to: /role/host}
  /data:
    clauses:
      - {allow: [Write, Admin], to: /role/host, local: true}
  /role:
    clauses:
      - {allow: [Write, Admin], to: /role/host, local: true}
  /user:
    clauses:
      - {allow: [Write, Admin], to: /role/host, local: true}
  /workload:
    clauses:
      - {allow: [Write, Admin], to: /role/host, local: true}
  /account:
    clauses:
      - {allow: [Write, Admin], to: /role/host}
  /queue:
    clauses:
      - {allow: [Write, Admin], to: /role/host}
  /resource:
    clauses:
      - {allow: [Write, Admin], to: /role/host}
  /project:
    clauses:
      - {allow: [Write, Admin], to: /role/host, local: true}

  # Alder
  /role/alder/:
    clauses:
      - {allow: View, to: /role/alder/staff}
      - {allow: [Write, Admin, UseRole, ApplyRole], to: /role/alder/admin}
  /role/alder/staff:
  /role/alder/admin:
  /role/alder/analyst:
  /role/alder/writer:
  /user/alder/:
    roles: [/role/alder/staff]
    clauses:
      - {allow: View, to: /role/alder/staff}
      - {allow: [Read, Write, Admin], to: /role/alder/admin}
  /user/alder/amira:
    roles: [/role/alder/admin]
  /user/alder/anton:
    roles: [/role/alder/analyst]
  /user/alder/asha:
  /workload/alder/:
    roles: [/role/alder/staff]
    clauses:
      - {allow: View, to: /role/alder/staff}
      - {allow: [Read, Write, Admin], to: /role/alder/admin}
  /workload/alder/importer:
    roles: [/role/alder/writer]
  /data/alder/:
    clauses:
      - {allow: View, to: /role/alder/staff}
      - {allow: Read, to: /role/alder/staff}
      - {allow: Write, to: [/role/alder/admin, /role/alder/writer]}
      - {allow: Admin, to: /role/alder/admin}
  /data/alder/handbook:
  /data/alder/orders:
    clauses:
      - {allow: Read, to: /role/alder/analyst}
    annotations:
      - {tag: data-info, text: '{"delegatedAttributes": ["/role/alder/analyst"]}'}

  # Birch
  /role/birch/:
    clauses:
      - {allow: View, to: /role/birch/staff}
      - {allow: [Write, Admin, UseRole, ApplyRole], to: /role/birch/admin}
  /role/birch/staff:
  /role/birch/admin:
  /role/birch/analyst:
  /role/birch/plugin:
  /user/birch/:
    roles: [/role/birch/staff]
    clauses:
      - {allow: View, to: /role/birch/staff}
      - {allow: [Read, Write, Admin], to: /role/birch/admin}
      - {allow: VouchFor, to: /role/birch/plugin}
  /user/birch/bea:
    roles: [/role/birch/admin]
  /user/birch/bruno:
    roles: [/role/birch/analyst]
  /user/birch/bao:
  /workload/birch/:
    roles: [/role/birch/staff]
    clauses:
      - {allow: View, to: /role/birch/staff}
      - {allow: [Read, Write], to: /role/birch/admin}
      # The plugin registers its own key, because nobody at Birch can log in before it does.
      - {allow: Admin, to: [/role/birch/admin, /role/birch/plugin]}
  /workload/birch/plugin:
    roles: [/role/birch/plugin]
  /data/birch/:
    clauses:
      - {allow: View, to: /role/birch/staff}
      - {allow: Read, to: /role/birch/staff}
      - {allow: Write, to: /role/birch/admin}
      - {allow: Admin, to: /role/birch/admin}
  /data/birch/handbook:
  /data/birch/trials:
    clauses:
      - {allow: Read, to: /role/birch/analyst}
    annotations:
      - {tag: data-info, text: '{"delegatedAttributes": ["/role/birch/analyst"]}'}

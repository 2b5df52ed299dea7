nodes:
  /:
    clauses:
      - {allow: View, to: everyone}
      - {allow: Admin, to: /role/steward, local: true}
  /role:
    clauses:
      - {allow: [Admin, UseRole, ApplyRole], to: /role/steward}
  /role/steward:
  /role/auditor:
  /role/payer:
  /role/member:
  /user:
    clauses:
      - {allow: [Read, Write, Admin], to: /role/steward}
  /user/ada:
    roles: [/role/steward]
  /user/physics/:
    roles: [/role/member]
  /user/physics/paul:
    roles: [/role/payer]
  /user/gone:
  /workload/scheduler:
  /workload/stolen:
    roles: [/role/payer]
  /account/physics/:
    clauses:
      - {allow: Spend, to: /role/payer}
      - {allow: Read, to: [/role/payer, /role/auditor]}
  /data/telescope:
    clauses:
      - {allow: Read, to: /role/member}
      - {allow: Write, to: /role/steward, local: true}
  /data/hidden/:
    clauses:
      - {allow: View, to: /role/auditor}
  /data/hidden/patients:
  /project:
    clauses:
      - {allow: [Read, Write, Admin], to: /role/steward, local: true}
  /resource:
    clauses:
      - {allow: [Write, Admin], to: /role/steward}
  /queue:
    clauses:
      - {allow: [Write, Admin], to: /role/steward}
      - {allow: Submit, to: everyone}
  /role/cloudadmin:
  /role/itsec:
  /role/developer:
  /role/netadmin:
  /role/sysadmin:
  /user/rosa:
  /user/tomas:
  /user/una:

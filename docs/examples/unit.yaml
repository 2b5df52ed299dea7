# Directories for the unit "optics": see docs/manage/units.md.
nodes:
  /user/optics/:
    clauses:
      - {allow: [Read, Write, Admin], to: [/role/admin, /role/in/optics/+manager]}
  /data/optics/:
    clauses:
      - {allow: Read, to: [/role/admin, /role/in/optics/+member]}
      - {allow: [Write, Admin], to: [/role/admin, /role/in/optics/+manager]}

  # Every other entry of /user and /data needs its own copy of the starter tree's rules.
  /user/admin:
    clauses:
      - {allow: [Read, Admin], to: /role/admin}
  /user/site/:
    clauses:
      - {allow: [Read, Write, Admin], to: /role/admin}
  /data/site/:
    clauses:
      - {allow: Read, to: [/role/admin, /role/member]}
      - {allow: [Write, Admin], to: /role/admin}

# The starter access rules of a new cluster. Edit this file to suit your site, and
# load it with "acquired acl load FILE". Add --dry-run to preview the changes.
# After that, use --merge to load additions.
#
# Users, roles, accounts and projects are paths in one tree. To give somebody access
# to a path and everything below it, add a grant:
#   acquired permission grant /data/lab --op Read,Write --to /role/lab
# "acquired permission revoke" takes it back. In this file, the same grant is:
#   /data/lab/:
#     grants:
#       - {allow: [Read, Write], to: /role/lab}
#
# A clause is an access rule: it limits operations to the holders of a role. It applies
# to its own path and to everything below, or only to its own path with "local: true".
#
# - Access is denied unless a grant or a clause allows it.
# - A clause with "default: true" says who has access without a grant. Any other clause
#   is a limit that no grant can pass.
# - A caller must satisfy every clause that applies, from "/" down to the path. A lower
#   clause can therefore restrict a higher one, but never widen it.
# - A denial ("acquired permission deny") excludes one user, whatever else applies.
# - Every operation also requires View. Without it, the path appears not to exist.
#
# These rules apply to users and workloads. An operator's certificate, such as the
# one in operator.context, bypasses them.
nodes:
  /:
    clauses:
      # Everyone can see names by default. To hide a directory, add a stricter clause
      # to it, such as {allow: View, to: /role/physics} on /user/physics.
      - {allow: View, to: everyone}
      # This clause is local, so that each directory below can have its own rules.
      # Admin allows changing clauses, roles and other annotations. Read on "/" allows
      # listing the keys and token issuers that the cluster trusts.
      - {allow: [Read, Write, Admin], to: /role/admin, local: true}
      # Auditors can read the ledger, usage, projects, the history of permissions and
      # the audit log, regardless of the clauses below. The role does not let them
      # read datasets or files, or change anything.
      - {allow: Audit, to: /role/auditor}

  # Roles. Creating a role requires Write, naming it in a grant or a clause requires
  # UseRole, and granting or revoking it requires ApplyRole.
  /role:
    clauses:
      - {allow: [Read, Write, Admin, UseRole, ApplyRole], to: /role/admin, default: true}
  # Site administrators. They administer the whole tree except projects.
  /role/admin:
  # Auditors, and the centre's director.
  /role/auditor:
  # Both of these roles can see all projects. cloudadmin can also administer them.
  /role/cloudadmin:
  /role/itsec:
  # Roles for service actions. A user needs both the role here and the project role
  # of the same name ("acquired project role give").
  /role/developer:
  /role/netadmin:
  /role/sysadmin:
  # Members can read /data. Grant this role to a user, or to a directory of users
  # to cover everyone in it.
  /role/member:

  # People. Read allows checking another user's permissions. VouchFor allows getting
  # a credential in that user's name, so grant it with care.
  /user:
    clauses:
      - {allow: [Read, Write, Admin, VouchFor], to: /role/admin, default: true}
  # The first administrator. To log in as this user, first set a password:
  #   acquired identity password set /user/admin
  /user/admin:
    roles: [/role/admin, /role/cloudadmin]

  # Service accounts for programs. The operations mean the same as on /user.
  /workload:
    clauses:
      - {allow: [Read, Write, Admin, VouchFor], to: /role/admin, default: true}

  # Data. Members can read it unless a lower clause restricts them, and only admins
  # can write. To let others read or write a directory, grant them that operation on it.
  /data:
    clauses:
      - {allow: Read, to: [/role/admin, /role/member], default: true}
      - {allow: [Write, Admin], to: /role/admin, default: true}

  # Ledger accounts. Admins can create accounts, but even they need a grant to read
  # one or spend from it. Add it to the account or to its directory:
  #   acquired permission grant /account/physics --op Read,Spend --to /role/physics-payer
  # The local Read on /account allows reading only the totals of all accounts.
  /account:
    clauses:
      - {allow: [Write, Admin], to: /role/admin, default: true}
      - {allow: Read, to: /role/admin, local: true, default: true}
  # Admins can read and spend from the centre's own accounts, which issue money, fund
  # allocations and receive revenue.
  /account/centre/issued/:
    clauses:
      - {allow: [Read, Spend], to: /role/admin}
  /account/centre/pool/:
    clauses:
      - {allow: [Read, Spend], to: /role/admin}
  /account/centre/revenue/:
    clauses:
      - {allow: [Read, Spend], to: /role/admin}

  # Job queues. Admins create them. Grants on each queue decide who can submit jobs
  # and who can run workers:
  #   acquired permission grant /queue/batch --op Submit --to /role/member
  /queue:
    clauses:
      - {allow: [Write, Admin], to: /role/admin, default: true}

  # Projects. Admins create the top-level ones. This clause is local, because each
  # project gets its own clauses for its members and managers.
  /project:
    clauses:
      - {allow: [Read, Write, Admin], to: /role/admin, local: true}

  # Resources that projects use, such as a Slurm cluster or storage. Admins create
  # them. To let a service report usage, grant it Meter on its resource:
  #   acquired permission grant /resource/hpc --op Meter --to /role/provider
  /resource:
    clauses:
      - {allow: [Write, Admin], to: /role/admin, default: true}
      - {allow: Read, to: /role/admin, local: true, default: true}

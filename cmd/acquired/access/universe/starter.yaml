# The access tree of a new cluster. It decides who may do what, and is yours to
# change: "acquired acl" does it in small steps, a file such as this at once.
#
# Three things to know:
#
# - What no clause allows is refused. A clause is looked for on the way from "/"
#   to the path in question.
# - All clauses for an operation on that way must be met. A clause further down
#   so only narrows: if Write on /data is for one role, nobody without that role
#   writes anything below /data, whatever a clause there says.
# - What somebody may not View is to them as if it did not exist.
#
# An operator, who shows a certificate of that role, may do everything, with or
# without clauses. Everybody else is a user or a workload of this tree.
nodes:
  /:
    clauses:
      # Names are no secret here. To hide a part, hang a narrower clause on it,
      # such as {allow: View, to: /role/hpe/user} on /user/hpe.
      - {allow: View, to: everyone}
      # On "/" alone, so that the folders below say themselves who reads, writes and
      # administers there. Admin is to change clauses, roles and other annotations;
      # Read on "/" is to list whom the cluster trusts: its keys and issuers.
      - {allow: [Read, Write, Admin], to: /role/admin, local: true}
      # Auditors read the books, usage, projects, the history of permissions and the
      # audit log, whatever the clauses below say. They read no datasets or files, and
      # change nothing.
      - {allow: Audit, to: /role/auditor}

  # Roles. To make one is Write, to name one in a clause is UseRole, to give it
  # to somebody or to take it is ApplyRole.
  /role:
    clauses:
      - {allow: [Read, Write, Admin, UseRole, ApplyRole], to: /role/admin}
  # Administers all of the tree but projects.
  /role/admin:
  # For auditors and the centre's director.
  /role/auditor:
  # See all projects. Who has the first administers them too.
  /role/cloudadmin:
  /role/itsec:
  # Count in the projects in which a principal has them as well.
  /role/developer:
  /role/netadmin:
  /role/sysadmin:
  # May read data. Apply it to a user, or to a directory of users for all in it.
  /role/member:

  # People. Read is to ask what somebody else may do, VouchFor is to obtain a
  # credential in somebody else's name.
  /user:
    clauses:
      - {allow: [Read, Write, Admin, VouchFor], to: /role/admin}
  # The first user. It can do what admins can, as soon as it can prove who it is:
  # give it an ssh key with the annotation ssh-pubkey, or a certificate.
  /user/admin:
    roles: [/role/admin, /role/cloudadmin]

  # Programs: the same.
  /workload:
    clauses:
      - {allow: [Read, Write, Admin, VouchFor], to: /role/admin}

  # Data. Members read what nobody narrowed; admins alone write. To let others
  # write, take the clause for Write off here, and hang one on each part. So it is
  # with Admin.
  /data:
    clauses:
      - {allow: Read, to: [/role/admin, /role/member]}
      - {allow: [Write, Admin], to: /role/admin}

  # Money. Admins open accounts. Who may read one or spend from it is said on the
  # account, or on the directory it is in, by an admin, who is no exception:
  #   {allow: [Read, Spend], to: /role/hpe/payer}
  # Until then nobody but an operator does either. Read on /account alone is for
  # the totals of all.
  /account:
    clauses:
      - {allow: [Write, Admin], to: /role/admin}
      - {allow: Read, to: /role/admin, local: true}
  # The exception: the centre's own accounts, which issue money, fund allocations
  # and receive revenue.
  /account/centre/issued/:
    clauses:
      - {allow: [Read, Spend], to: /role/admin}
  /account/centre/pool/:
    clauses:
      - {allow: [Read, Spend], to: /role/admin}
  /account/centre/revenue/:
    clauses:
      - {allow: [Read, Spend], to: /role/admin}

  # Queues. Admins make them. Who may submit jobs and who may work on them is said
  # on each queue: {allow: Submit, to: /role/member}.
  /queue:
    clauses:
      - {allow: [Write, Admin], to: /role/admin}

  # Projects. Admins make those at the top. Each project has clauses of its own, for
  # its members and managers, so those here are for "/project" alone.
  /project:
    clauses:
      - {allow: [Read, Write, Admin], to: /role/admin, local: true}

  # What projects can have. Admins make resources. Who provides one is said on it:
  # {allow: Meter, to: /role/provider}.
  /resource:
    clauses:
      - {allow: [Write, Admin], to: /role/admin}
      - {allow: Read, to: /role/admin, local: true}

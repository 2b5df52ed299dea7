nodes:
  /user/ann:
  /user/bo:
  /resource/cores:
    resource: {unit: cores}
  /account/lab:
    account: {asset: USD, overdraft: 0}
    grants:
      - {allow: Read, to: /project/lab}
  /project/lab:
    project: {title: Optics lab, manager: /user/ann}
    members: [/user/bo]
    payers:
      - {resources: [/resource], accounts: [/account/lab], most: 500}
    quotas:
      /resource/cores: {total: 64}

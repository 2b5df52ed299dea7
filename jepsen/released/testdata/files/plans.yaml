resource: /resource/storage
name: basic
metrics:
  - {name: size, unit: GiB, function: max, per: 1073741824, prices: {USD: 1}}
  - {name: calls, unit: thousand, function: sum, per: 1000, prices: {USD: 0.03}}
revenue: [/account/cloud]
without_price: free
---
resource: /resource/vm
name: basic
metrics:
  - {name: cores, unit: core-hour, function: gauge, per: 3600000, prices: {USD: 0.05}}
revenue: [/account/cloud]
without_price: free
---
resource: /resource/cluster
name: basic
metrics:
  - {name: start, unit: run, function: sum, prices: {USD: 0.25}}
revenue: [/account/cloud]
without_price: fail

# A plan for "acquired price put" that charges jobs by the core-hour.
resource: /resource/cluster
name: basic
metrics:
  - {name: cores, unit: core-hour, function: sum, terms: [{measures: [core]}], prices: {CORE-H: 1}}
revenue: [/account/centre/revenue/cluster]
without_price: fail

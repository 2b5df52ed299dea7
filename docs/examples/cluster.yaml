# A plan for "acquired price put" that charges jobs by the core-hour.
# Jobs report the measure "core" in thousandths of a core times milliseconds.
resource: /resource/cluster
name: basic
metrics:
  - {name: cores, unit: core-hour, function: sum, terms: [{measures: [core]}], per: 3600000000, prices: {CORE-H: 1}}
revenue: [/account/centre/revenue]
without_price: fail

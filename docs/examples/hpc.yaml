# A plan for imported jobs. Their measures are in seconds, and the metrics in hours.
resource: /resource/hpc
name: basic
metrics:
  - {name: billing, unit: hour, function: sum, prices: {EUR: 0.02}}
  - {name: core, unit: core-hour, function: sum}
  - {name: gpu, unit: GPU-hour, function: sum}
digits: 3 # some Grid Engine versions count milliseconds
revenue: [/account/centre]
without_price: free

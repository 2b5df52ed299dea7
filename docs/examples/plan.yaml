resource: /resource/cluster
name: basic
metrics:
  - {name: start, unit: run, function: sum, prices: {USD: 0.01}}
  - name: core
    unit: core-hour
    function: sum
    prices: {USD: 0.05}
revenue: [/account/centre]
without_price: fail

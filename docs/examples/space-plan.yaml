resource: /resource/space
name: space
metrics:
  - name: bytes
    unit: GiB-month
    function: gauge
    prices: {USD: 0.02}
revenue: [/account/centre]
without_price: fail

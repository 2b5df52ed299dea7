resource: /resource/space
name: space
metrics:
  - name: bytes
    unit: GiB-month
    function: gauge
    per: 2783138807808000000 # 1 GiB for 30 days, in bytes times milliseconds
    prices: {USD: 0.02}
revenue: [/account/centre]
without_price: fail

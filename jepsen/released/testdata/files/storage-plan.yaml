resource: /resource/storage/hot
name: storage
metrics:
  - name: storage # measured in bytes times milliseconds
    unit: GiB-month
    function: sum
    per: 2783138807808000000 # 1 GiB for 30 days
    prices: {USD: 0.02}
revenue: [/account/cloud]
without_price: fail

resource: /resource/storage/hot
name: storage
metrics:
  - name: storage
    unit: GiB-month
    function: sum
    prices: {USD: 0.02}
revenue: [/account/centre]
without_price: fail

# Plans for "acquired price put".
resource: /resource/object-storage
name: basic
metrics:
  - name: storage
    unit: GiB
    function: max
    terms: [{measures: [storage]}]
    measured_in: bytes
    prices: {USD: 1}
  - {name: light_api_calls, unit: thousand, function: sum, prices: {USD: 0.03}}
  - {name: heavy_api_calls, unit: call, function: sum, prices: {USD: 0.15}}
revenue: [/account/cloud]
without_price: free
---
resource: /resource/vm
name: basic
metrics:
  - name: memory
    unit: GiB-hour
    function: gauge
    terms: [{measures: [memory, instances]}]
    measured_in: bytes
    prices: {USD: 0.00014}
revenue: [/account/cloud]
without_price: free

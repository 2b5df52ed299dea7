# Plans for "acquired price put".
resource: /resource/object-storage
name: basic
metrics:
  - name: storage
    unit: GiB
    function: max
    terms: [{measures: [storage]}]
    per: 1073741824
    prices: {USD: 1}
  - {name: light_api_calls, unit: thousand, function: sum, per: 1000, prices: {USD: 0.03}}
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
    per: 3865470566400000 # the bytes of a GiB times the milliseconds of an hour
    prices: {USD: 0.00014}
revenue: [/account/cloud]
without_price: free

# The sample plans of Cloud Foundry Abacus, with its prices for the USA. For those in EUR, add EUR to
# the prices, and an account in EUR to revenue. Documents of Abacus have the measures as they are.
resource: /resource/object-storage
name: basic
metrics:
  - {name: storage, unit: GiB, function: max, measured_in: bytes, prices: {USD: 1}}
  - {name: thousand_light_api_calls, unit: thousand, function: sum, terms: [{measures: [light_api_calls]}], prices: {USD: 0.03}}
  - {name: heavy_api_calls, unit: call, function: sum, prices: {USD: 0.15}}
revenue: [/account/cloud]
without_price: free
---
resource: /resource/object-storage
name: standard
metrics:
  - {name: storage, unit: GiB, function: max, measured_in: bytes, prices: {USD: 0.5}}
  - {name: thousand_light_api_calls, unit: thousand, function: sum, terms: [{measures: [light_api_calls]}], prices: {USD: 0.04}}
  - {name: heavy_api_calls, unit: call, function: sum, prices: {USD: 0.18}}
revenue: [/account/cloud]
without_price: free
---
resource: /resource/linux-container
name: basic
metrics:
  - name: memory
    unit: GB-hour
    function: interval
    terms: [{measures: [current_instance_memory, current_running_instances]}]
    before: [{measures: [previous_instance_memory, previous_running_instances]}]
    measured_in: bytes
    prices: {USD: 0.00014}
revenue: [/account/cloud]
without_price: free
---
resource: /resource/linux-container
name: standard
metrics:
  - name: memory
    unit: GB-hour
    function: interval
    terms: [{measures: [current_instance_memory, current_running_instances]}]
    before: [{measures: [previous_instance_memory, previous_running_instances]}]
    measured_in: bytes
    prices: {USD: 0.00028}
revenue: [/account/cloud]
without_price: free
---
resource: /resource/service
name: standard
metrics:
  - name: instances
    unit: hour
    function: interval
    terms: [{measures: [current_instances]}]
    before: [{measures: [previous_instances]}]
    prices: {USD: 0.00028}
revenue: [/account/cloud]
without_price: free
---
resource: /resource/service
name: hours
metrics:
  - {name: usage_hours, unit: hour, function: sum, terms: [{measures: [duration]}], measured_in: milliseconds}
revenue: []
without_price: free
